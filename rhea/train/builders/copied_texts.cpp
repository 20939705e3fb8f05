#include "rhea/train/builders/copied_texts.h"

#include "rhea/core/log.h"
#include "rhea/core/printable.h"
#include "rhea/core/process/outcome.h"
#include "rhea/data/cache/index_cache.h"
#include "rhea/data/loader/data_report.h"
#include "rhea/data/loader/prompts.h"
#include "rhea/data/loader/split.h"
#include "rhea/data/sample_formats/prompt_hashes.h"
#include "rhea/tokenizers/overlap/near_copies.h"
#include "rhea/tokenizers/overlap/token_texts.h"

#include <algorithm>
#include <functional>
#include <iterator>
#include <map>
#include <ranges>

namespace rhea {
namespace {

// A huge document counts as several texts, which bounds the memory.
void spell_document(const TokenCorpus& corpus, std::int64_t document, const TokenTexts& texts, const auto& use) {
  constexpr std::int64_t kMostTokens = 1'000'000;
  for (std::int64_t first = 0; first < corpus.length(document); first += kMostTokens) {
    std::vector<std::int64_t> ids(std::min(kMostTokens, corpus.length(document) - first));
    corpus.tokens(document).copy(first, ids);
    use(texts.spell(ids));
  }
}

std::vector<CorpusSplit> splits_of_corpora(const Corpora& corpora, const DataLoaderOptions& options) {
  std::vector<CorpusSplit> splits;
  for (const auto& corpus : corpora) {
    splits.emplace_back(corpus, options);
  }
  return splits;
}

void visit_documents_of_splits(std::span<const CorpusSplit> splits, const auto& visit) {
  for (const CorpusSplit& split : splits) {
    for (std::int64_t document = 0; document < split.corpus().num_documents(); ++document) {
      if (split.contains(document)) {
        visit(split.corpus(), document);
      }
    }
  }
}

// Checks every `stride`-th validation document from `first` on. Returns the document_hash() of each that is a copy, or has a text
// that is.
std::vector<std::int64_t> hashes_of_copies(std::span<const CorpusSplit> training, std::span<const CorpusSplit> validation,
                                           const TokenTexts& texts, std::int64_t first, std::int64_t stride) {
  std::vector<std::int64_t> hashes;    // of each checked document
  std::vector<std::size_t> documents;  // of each text, among those
  const auto trained = [&](const auto& use) {
    visit_documents_of_splits(
        training, [&](const TokenCorpus& corpus, std::int64_t document) { spell_document(corpus, document, texts, use); });
  };
  const auto scored = [&](const auto& use) {
    std::int64_t seen = 0;
    visit_documents_of_splits(validation, [&](const TokenCorpus& corpus, std::int64_t document) {
      if (seen++ % stride != first) {
        return;
      }
      spell_document(corpus, document, texts, [&](const std::string& text) {
        documents.push_back(hashes.size());
        use(text);
      });
      hashes.push_back(static_cast<std::int64_t>(document_hash(corpus, document)));
    });
  };
  const std::vector<bool> is_copy = find_copied_texts(trained, scored);
  std::map<std::size_t, std::int64_t> copies;
  for (std::size_t i = 0; i < is_copy.size(); ++i) {
    if (is_copy[i]) {
      copies[documents[i]] = hashes[documents[i]];
    }
  }
  const auto found = std::views::values(copies);
  return {found.begin(), found.end()};
}

// Leaves the set whole if that would leave nothing of it.
void leave_out_copies(HeldOutSet& validation, std::set<std::uint64_t> copies, std::string_view what) {
  HeldOutSet rest = validation;
  rest.options.excluded.merge(copies);
  std::erase_if(rest.corpora, [&rest](const auto& corpus) { return CorpusSplit(corpus, rest.options).num_documents() == 0; });
  const std::int64_t all = validation.num_examples();
  const std::int64_t left = rest.num_examples();
  if (left == 0 || left == all) {
    return;
  }
  if (log_rank() == 0) {
    warn_about("overlap", "{} of {} validation examples are {} of training examples, so they are not scored",
               with_thousands(all - left), with_thousands(all), what);
  }
  validation = std::move(rest);
}

// Reads the training texts once for each part of the validation set, and caches the result.
void leave_out_near_copies(HeldOutSet& validation, std::span<const CorpusSplit> training, const Tokenizer& tokenizer) {
  constexpr std::int64_t kMostChecked = 50'000;  // at once, which bounds the memory
  const std::vector<CorpusSplit> validated = splits_of_corpora(validation.corpora, validation.options);
  const std::int64_t documents = validation.num_examples();
  const std::int64_t stride = 1 + ((documents - 1) / kMostChecked);
  const IndexCache cache = IndexCache::of_all(training, &CorpusSplit::index_cache)
                               .with(std::to_string(tokenizer.hash()))
                               .with(IndexCache::of_all(validated, &CorpusSplit::index_cache));
  const auto check_all = [&] {
    const TokenTexts texts(tokenizer);
    std::vector<std::int64_t> hashes;
    for (std::int64_t first = 0; first < stride; ++first) {
      std::ranges::copy(hashes_of_copies(training, validated, texts, first, stride), std::back_inserter(hashes));
    }
    return hashes;
  };
  // For a larger set, a cached "copied" holds only a sample.
  const IndexArray found = cache.array(stride == 1 ? "copied" : "allcopied", check_all);
  if (found.size() == 0) {
    return;
  }
  if (found.size() < documents) {
    std::set<std::uint64_t> copies;
    for (std::int64_t i = 0; i < found.size(); ++i) {
      copies.insert(static_cast<std::uint64_t>(found[i]));
    }
    leave_out_copies(validation, std::move(copies), "near or exact duplicates");
  } else if (log_rank() == 0) {
    log_warning(
        "{0} of {0} validation examples are near or exact duplicates of training examples, so the validation loss is too "
        "optimistic",
        with_thousands(documents));
  }
}

// The examples that have exchanges are left to leaked_examples.h.
void leave_out_duplicate_texts(HeldOutSet& validation, std::span<const CorpusSplit> training) {
  std::set<std::uint64_t> texts;
  const std::vector<CorpusSplit> validated = splits_of_corpora(validation.corpora, validation.options);
  visit_documents_of_splits(validated, [&texts](const TokenCorpus& corpus, std::int64_t document) {
    if (corpus.prompt_hashes(document).exchanges.empty()) {
      texts.insert(document_hash(corpus, document));
    }
  });
  if (texts.empty() || count_duplicates(training, validated, validation.options.pairs) == 0) {
    return;
  }
  std::set<std::uint64_t> copies;
  visit_documents_of_splits(training, [&](const TokenCorpus& corpus, std::int64_t document) {
    copies.insert(texts.extract(document_hash(corpus, document)));
  });
  leave_out_copies(validation, std::move(copies), "exact duplicates");
}

void warn_of_scored_repeats(const HeldOutSet& validation, std::span<const CorpusSplit> training, const DatasetConfig& config,
                            const Tokenizer& tokenizer) {
  const DataLoaderOptions& options = validation.options;
  const std::vector<CorpusSplit> validated = splits_of_corpora(validation.corpora, options);
  const std::string of_all =
      fmt::format("of {} validation {}", with_thousands(validation.num_examples()), options.pairs ? "pairs" : "examples");
  const std::int64_t duplicates = count_duplicates(training, validated, options.pairs);
  if (duplicates > 0) {
    log_warning("{} {} are exact duplicates of training examples, so the validation loss is too optimistic",
                with_thousands(duplicates), of_all);
  }
  const auto texts =
      options.prompt_texts ? options.prompt_texts : std::make_shared<const PromptTexts>(tokenizer, config.train_on == "all");
  const std::int64_t prompts =
      count_leaked(training, validated, std::bind_front(&PromptTexts::hash_of_turns, texts)) / (options.pairs ? 2 : 1);
  if (prompts > duplicates) {
    log_warning("{} {} have a prompt that is also trained on, so their scores do not show how the model does on new prompts",
                with_thousands(prompts), of_all);
  }
}

}  // namespace

HeldOutSet without_copied_texts(HeldOutSet validation, const DatasetConfig& config, const Dataset& dataset,
                                const Tokenizer& tokenizer) {
  constexpr std::int64_t kMostTokens = 250'000'000;  // a pre-training corpus would have to be read from disk at every start
  if (std::ranges::any_of(dataset.corpora, [](const auto& corpus) { return corpus->num_tokens() > kMostTokens; })) {
    log_info("not checked for duplicates of validation examples: a dataset of over {} tokens", with_thousands(kMostTokens));
    return validation;
  }
  DataLoaderOptions options = validation.options;
  options.split = options.split == Split::kHeldOut ? Split::kTraining : Split::kAll;
  options.excluded.clear();
  const std::vector<CorpusSplit> training = splits_of_corpora(dataset.corpora, options);
  if (dataset.format == nullptr) {
    leave_out_near_copies(validation, training, tokenizer);
    return validation;
  }
  leave_out_duplicate_texts(validation, training);
  if (log_rank() == 0) {
    warn_of_scored_repeats(validation, training, config, tokenizer);
  }
  return validation;
}

}  // namespace rhea
