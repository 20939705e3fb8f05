#include "rhea/data/loader/bos_eos_framing.h"

#include "rhea/core/error.h"
#include "rhea/core/random.h"
#include "rhea/data/cache/index_cache.h"
#include "rhea/data/loader/batch.h"
#include "rhea/data/loader/split.h"

#include <algorithm>
#include <string>

namespace rhea {
namespace {

std::int64_t first_scored_position(const TokenCorpus& corpus, std::int64_t document, const DataLoaderOptions& options) {
  if (options.excluded.empty() || options.split == Split::kTraining) {
    return 0;
  }
  for (const TargetRun& run : target_runs(corpus, document)) {
    if (options.excluded.contains(run.hash)) {
      return run.end + (options.bos_id ? 1 : 0);
    }
  }
  return 0;
}

}  // namespace

FramedDocuments::FramedDocuments(const std::shared_ptr<const TokenCorpus>& corpus, const DataLoaderOptions& options)
    : split_(corpus, options),
      options_(options),
      key_(stream_key(options.seed, "order of documents")),
      num_framing_(options.bos_id.has_value() + options.eos_id.has_value()) {
  if (!has_any_target()) {
    const bool masked = corpus->num_targets() < corpus->num_tokens();
    fail_usage(
        "{}: there is no target to train on in {} tokens of {} documents. A target is a token that follows another one{}{}",
        corpus->name(), split_.num_tokens() + split_.num_documents() * num_framing_, split_.num_documents(),
        options.document_mask ? " in the same document (model.document_mask=true)" : "",
        masked ? " and that dataset.train_on includes" : "");
  }
}

// The very first token has nothing before it, nor has that of any document where documents do not see each other.
bool FramedDocuments::has_any_target() const {
  bool is_first = true;
  for (std::int64_t number = 0; number < num_places(); ++number) {
    if (!split_.contains(number)) {
      continue;
    }
    const std::int64_t begin = options_.document_mask || is_first ? 1 : 0;
    if (has_target(number, begin, length(number) - begin)) {
      return true;
    }
    is_first = false;
  }
  return false;
}

IndexCache FramedDocuments::index_cache() const {
  return split_.index_cache().with(fmt::format("BOS {} EOS {}", options_.bos_id.value_or(-1), options_.eos_id.value_or(-1)));
}

Permutation FramedDocuments::order_of(std::int64_t epoch) const {
  return options_.shuffle ? Permutation(stream_key(key_, std::to_string(epoch)), num_places()) : Permutation();
}

std::int64_t FramedDocuments::length(std::int64_t number) const {
  return split_.corpus().length(number) + num_framing_;
}

void FramedDocuments::copy(std::int64_t number, std::int64_t first, std::span<std::int64_t> out) const {
  const std::int64_t last = first + static_cast<std::int64_t>(out.size());
  if (options_.bos_id && first == 0 && !out.empty()) {
    out.front() = *options_.bos_id;
    out = out.subspan(1);
    ++first;
  }
  if (options_.eos_id && last == length(number) && !out.empty()) {
    out.back() = *options_.eos_id;
    out = out.first(out.size() - 1);
  }
  const TokenCorpus& corpus = split_.corpus();
  corpus.tokens(number).copy(first - options_.bos_id.has_value(), out);
  const auto foreign = std::find_if(out.begin(), out.end(), [&](std::int64_t id) { return id >= corpus.vocab_size(); });
  if (foreign != out.end()) {
    fail(
        "{}: document {} has token {}, but the tokenizer's vocabulary ends at {}: was the data tokenized with another tokenizer?",
        corpus.name(), number, *foreign, corpus.vocab_size() - 1);
  }
}

std::int64_t FramedDocuments::ignore_non_targets(std::int64_t number, std::int64_t first, std::span<std::int64_t> labels) const {
  const TargetSpan targets = split_.corpus().targets(number);
  if (targets.all()) {
    return 0;
  }
  const std::int64_t scored = first_scored_position(split_.corpus(), number, options_);
  std::int64_t ignored = 0;
  for (std::size_t i = 0; i < labels.size(); ++i) {
    if (const std::int64_t position = first + static_cast<std::int64_t>(i);
        position < scored || !is_target(targets, number, position)) {
      labels[i] = kIgnoredLabel;
      ++ignored;
    }
  }
  return ignored;
}

bool FramedDocuments::is_target(const TargetSpan& targets, std::int64_t number, std::int64_t framed) const {
  const std::int64_t token = framed - options_.bos_id.has_value();  // -1: BOS
  return token < 0 || targets[std::min(token, split_.corpus().length(number) - 1)];
}

bool FramedDocuments::has_target(std::int64_t number, std::int64_t first, std::int64_t count) const {
  const TargetSpan targets = split_.corpus().targets(number);
  if (targets.all()) {
    return count > 0;
  }
  for (std::int64_t framed = first; framed < first + count; ++framed) {
    if (is_target(targets, number, framed)) {
      return true;
    }
  }
  return false;
}

std::int64_t FramedDocuments::last_targets_begin(std::int64_t number) const {
  const TargetSpan targets = split_.corpus().targets(number);
  std::int64_t position = length(number);
  while (position > 1 && !is_target(targets, number, position - 1)) {
    --position;
  }
  while (position > 1 && is_target(targets, number, position - 1)) {
    --position;
  }
  return position;
}

void FramedDocuments::add_example(std::int64_t number, Batch& batch, std::int64_t first, std::int64_t count) const {
  if (batch.example_of.empty() || count == 0) {
    return;
  }
  const TokenCorpus& corpus = split_.corpus();
  std::fill_n(batch.example_of.begin() + first, count, static_cast<std::int32_t>(batch.examples.size()));
  batch.examples.push_back({.document = number, .columns = std::string(corpus.columns(number)), .weight = corpus.weight(number)});
}

}  // namespace rhea
