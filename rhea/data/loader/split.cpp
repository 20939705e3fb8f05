// With split_by=prompt_hash, the examples with the lowest hashes are held out, so those with one prompt stay together. The prompt
// of a plain text is its first 1,024 bytes. A system prompt counts unless more than nine in ten records share it. A prompt that
// more than a tenth of the examples share, and more than eight, is split by the chat's later turns, or else by the response.
#include "rhea/data/loader/split.h"

#include "rhea/core/error.h"
#include "rhea/core/hash.h"
#include "rhea/core/random.h"
#include "rhea/core/uniform_block.h"
#include "rhea/data/cache/index_cache.h"
#include "rhea/data/loader/prompts.h"
#include "rhea/data/sample_formats/prompt_hashes.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <cmath>
#include <functional>
#include <map>
#include <numeric>

namespace rhea {
namespace {

std::uint64_t split_key() {
  return stream_key(0, "held-out documents");
}

// Returns the bound between two prompts' draws that comes closest to holding out `share` of the examples. Unless `is_exact`,
// `share` itself is the bound if that misses by at most a quarter.
double fitted_share(const std::vector<std::int64_t>& deciding, std::uint64_t key, double share, bool is_exact) {
  std::vector<double> draws;
  for (const std::int64_t item : deciding) {
    draws.push_back(uniform(key, static_cast<std::uint64_t>(item)));
  }
  const double wanted = share * static_cast<double>(draws.size());
  const auto miss = [wanted](std::int64_t count) { return std::abs(static_cast<double>(count) - wanted); };
  if (!is_exact && miss(std::ranges::count_if(draws, [share](double draw) { return draw < share; })) <= wanted / 4) {
    return share;
  }
  std::ranges::sort(draws);
  std::int64_t best = 0;
  for (std::int64_t count = 1; count < std::ssize(draws); ++count) {
    if (draws[count - 1] < draws[count] && (best == 0 || miss(count) < miss(best))) {
      best = count;
    }
  }
  return best > 0 ? draws[best] : share;
}

}  // namespace

IndexCache CorpusSplit::index_cache() const {
  return index_cache_of(split_);
}

IndexCache CorpusSplit::index_cache_of(Split split) const {
  const std::uint64_t draws = xxh64({reinterpret_cast<const char*>(deciding_.data()), deciding_.size() * sizeof(std::int64_t)});
  return corpus_->index_cache().with(
      fmt::format("split {} {} {} {:x} {}", static_cast<int>(split), share_, item_size_, draws, excluded_items_));
}

// Returns the number of held-out documents and that of their tokens. The items follow if they are few, because finding those
// would otherwise take a pass over the corpus in each validation.
std::vector<std::int64_t> CorpusSplit::survey_held_out() const {
  constexpr std::int64_t kMostListed = std::int64_t{1} << 16;
  const std::int64_t items = corpus_->num_documents() / item_size_;
  std::int64_t count = 0;
  std::int64_t tokens = 0;
  std::vector<std::int64_t> listed;
  std::array<double, kUniformBlock> draws{};
  for (std::int64_t item = 0; item < items; ++item) {
    if (deciding_.empty() && item % kUniformBlock == 0) {
      draws = uniform_block(key_, static_cast<std::uint64_t>(item));
    }
    const bool is_drawn = deciding_.empty() ? draws[item % kUniformBlock] < share_ || item == only_held_out_ : is_held_out(item);
    if (!is_drawn) {
      continue;
    }
    for (std::int64_t document = item * item_size_; document < (item + 1) * item_size_; ++document) {
      tokens += corpus_->length(document);
    }
    if (++count <= kMostListed) {
      listed.push_back(item);
    }
  }
  listed.resize(count <= kMostListed ? count : 0);
  listed.insert(listed.begin(), {count * item_size_, tokens});
  return listed;
}

void CorpusSplit::divide() {
  if (!(share_ > 0 && share_ < 1)) {
    fail_usage("the fraction of held-out documents is {}; it must be between 0 and 1", share_);
  }
  hold_out_one();
  const IndexArray survey = index_cache_of(Split::kHeldOut).array("held_out", [this] { return survey_held_out(); });
  const bool is_training = split_ == Split::kTraining;
  num_documents_ = is_training ? corpus_->num_documents() - survey[0] : survey[0];
  num_tokens_ = is_training ? corpus_->num_tokens() - survey[1] : survey[1];
  for (std::int64_t i = 2; !is_training && i < survey.size(); ++i) {
    few_items_.push_back(survey[i]);
  }
  if (num_documents_ == 0 || num_documents_ == corpus_->num_documents()) {
    fail_usage(
        "{}: cannot divide {} documents into a part for training and a part for validation (validation.share = {:.3g}). Use more "
        "documents, set validation.path, or train without validation: validation.enable=false",
        corpus_->name(), corpus_->num_documents(), share_);
  }
}

CorpusSplit::CorpusSplit(std::shared_ptr<const TokenCorpus> corpus, const DataLoaderOptions& options)
    : corpus_(std::move(corpus)),
      split_(options.split),
      share_(options.held_out_share),
      key_(split_key()),
      item_size_(options.pairs ? 2 : 1),
      num_documents_(corpus_->num_documents()),
      num_tokens_(corpus_->num_tokens()) {
  if (num_documents_ % item_size_ != 0) {
    fail_usage("{}: {} documents cannot be preference pairs", corpus_->name(), num_documents_);
  }
  if (splits_by_hash(options)) {
    const std::vector<std::uint64_t> hashes = split_hashes_of(*corpus_, options);
    deciding_.assign(hashes.begin(), hashes.end());
  } else if (options.splits_by_prompt && split_ != Split::kAll) {
    deciding_ = first_with_same_prompt(*corpus_, options);
  }
  if (!deciding_.empty() && share_ > 0 && share_ < 1) {
    share_ = fitted_share(deciding_, key_, share_, /*is_exact=*/splits_by_hash(options));
  }
  if (splits_by_hash(options) && !options.prompt_texts->rare_labels().empty()) {
    train_on_every_label(options.prompt_texts->rare_labels());
  }
  if (split_ != Split::kAll) {
    divide();
  }
  if (split_ != Split::kTraining && !options.excluded.empty()) {
    exclude(options.excluded);
  }
}

// Gives one prompt of a label that is held out as a whole the draw of a training example, unless nothing else is held out.
void CorpusSplit::train_on_every_label(const std::vector<std::vector<std::uint64_t>>& labels) {
  std::map<std::uint64_t, std::vector<std::int64_t>> held_out;  // the documents of each prompt
  std::set<std::uint64_t> rare;
  for (const auto& prompts : labels) {
    rare.insert(prompts.begin(), prompts.end());
  }
  std::set<std::uint64_t> trained;
  std::optional<std::int64_t> trained_draw;
  for (std::int64_t document = 0; document < std::ssize(deciding_); ++document) {
    const std::uint64_t prompt = corpus_->prompt_hashes(document).prompt;
    if (uniform(key_, static_cast<std::uint64_t>(deciding_[document])) < share_) {
      held_out[prompt].push_back(document);
      continue;
    }
    trained_draw = deciding_[document];
    if (rare.contains(prompt)) {
      trained.insert(prompt);
    }
  }
  for (const auto& prompts : labels) {
    const auto moved = std::ranges::find_if(prompts, [&held_out](std::uint64_t prompt) { return held_out.contains(prompt); });
    const bool is_trained = std::ranges::any_of(prompts, [&trained](std::uint64_t prompt) { return trained.contains(prompt); });
    if (is_trained || moved == prompts.end() || held_out.size() == 1 || !trained_draw) {
      continue;
    }
    for (const std::int64_t document : held_out.at(*moved)) {
      deciding_[document] = *trained_draw;
    }
    held_out.erase(*moved);
    trained.insert(*moved);
  }
}

void CorpusSplit::exclude(const std::set<std::uint64_t>& hashes) {
  for (std::int64_t i = 0; i < corpus_->num_documents(); ++i) {
    if (!contains(i) || !hashes.contains(document_hash(*corpus_, i))) {
      continue;
    }
    const std::int64_t item = i / item_size_;
    excluded_items_.insert(item);
    for (std::int64_t document = item * item_size_; document < (item + 1) * item_size_; ++document) {
      --num_documents_;
      num_tokens_ -= corpus_->length(document);
    }
  }
}

// A few documents, and a small share of them: one is better than none.
void CorpusSplit::hold_out_one() {
  const std::int64_t count = corpus_->num_documents() / item_size_;
  const auto draw = [this](std::int64_t item) { return uniform(key_, static_cast<std::uint64_t>(deciding_item(item))); };
  std::int64_t least = 0;
  for (std::int64_t i = 0; i < count; ++i) {
    if (draw(i) < share_) {
      return;
    }
    least = draw(i) < draw(least) ? i : least;
  }
  only_held_out_ = count > 1 ? least : -1;
}

bool CorpusSplit::is_held_out(std::int64_t item) const {
  const std::int64_t deciding = deciding_item(item);
  return deciding == only_held_out_ || uniform(key_, static_cast<std::uint64_t>(deciding)) < share_;
}

std::int64_t CorpusSplit::skip_others(std::int64_t document) const {
  if (few_items_.empty()) {
    return document;
  }
  const auto next = std::ranges::lower_bound(few_items_, document / item_size_);
  return next == few_items_.end() ? corpus_->num_documents() : std::max(document, *next * item_size_);
}

bool CorpusSplit::contains(std::int64_t document) const {
  const std::int64_t item = document / item_size_;
  const bool is_of_split = split_ == Split::kAll || is_held_out(item) == (split_ == Split::kHeldOut);
  return is_of_split && !excluded_items_.contains(item);
}

std::int64_t total_of(const Corpora& corpora, std::int64_t (TokenCorpus::*count)() const) {
  return std::transform_reduce(corpora.begin(), corpora.end(), std::int64_t{0}, std::plus(), std::mem_fn(count));
}

std::int64_t count_split_examples(const Corpora& corpora, const DataLoaderOptions& options) {
  std::int64_t documents = 0;
  for (const auto& corpus : corpora) {
    documents += CorpusSplit(corpus, options).num_documents();
  }
  return options.pairs ? documents / 2 : documents;
}

void visit_examples_of_split(const Corpora& corpora, const DataLoaderOptions& options,
                             const std::function<void(const TokenCorpus&, std::int64_t)>& visit) {
  for (const auto& corpus : corpora) {
    const CorpusSplit split(corpus, options);
    for (std::int64_t document = 0; document < corpus->num_documents(); document += options.pairs ? 2 : 1) {
      if (split.contains(document)) {
        visit(*corpus, document);
      }
    }
  }
}

std::set<std::uint64_t> example_hashes(const Corpora& corpora, const DataLoaderOptions& options) {
  std::set<std::uint64_t> examples;
  visit_examples_of_split(corpora, options, [&examples](const TokenCorpus& corpus, std::int64_t document) {
    examples.insert(corpus.prompt_hashes(document).example);
  });
  return examples;
}

double capped_share(const Corpora& corpora, const DataLoaderOptions& options, std::int64_t most) {
  constexpr std::int64_t kManyExamples = 1'000'000;  // for which the draws are not worth their memory
  const double share = options.held_out_share;
  const std::int64_t item_size = options.pairs ? 2 : 1;
  const std::int64_t examples = total_of(corpora, &TokenCorpus::num_documents) / item_size;
  const std::int64_t wanted = std::min<std::int64_t>(most, std::llround(share * static_cast<double>(examples)));
  if (splits_by_hash(options) || wanted == examples || examples > kManyExamples) {
    return std::min(share, static_cast<double>(most) / static_cast<double>(examples));
  }
  std::vector<double> draws;
  const std::uint64_t key = split_key();
  for (const auto& corpus : corpora) {
    for (std::int64_t item = 0; item < corpus->num_documents() / item_size; ++item) {
      draws.push_back(uniform(key, static_cast<std::uint64_t>(item)));
    }
  }
  std::ranges::nth_element(draws, draws.begin() + wanted);
  return draws[wanted];
}

std::uint64_t document_hash(const TokenCorpus& corpus, std::int64_t document) {
  const auto hash = [](auto ids) { return xxh64({reinterpret_cast<const char*>(ids.data()), ids.size_bytes()}); };
  return std::visit(hash, corpus.tokens(document).ids());
}

std::vector<TargetRun> target_runs(const TokenCorpus& corpus, std::int64_t document) {
  const TargetSpan targets = corpus.targets(document);
  const std::uint64_t hash = document_hash(corpus, document);
  const std::int64_t length = corpus.length(document);
  std::vector<TargetRun> runs;
  for (std::int64_t i = 0; i < length; ++i) {
    if (!targets[i]) {
      continue;
    }
    if (runs.empty() || runs.back().end < i) {
      runs.push_back({.begin = i, .hash = hash + runs.size() + 1});
    }
    runs.back().end = i + 1;
  }
  return runs;
}

}  // namespace rhea
