// Beyond a million examples or 100 million tokens, an example is recognized only by its place in the same dataset.
#include "rhea/data/loader/trained_examples.h"

#include "rhea/core/files.h"
#include "rhea/core/hash.h"
#include "rhea/core/json_view.h"
#include "rhea/core/process/outcome.h"
#include "rhea/data/loader/prompts.h"
#include "rhea/data/loader/split.h"
#include "rhea/data/sample_formats/prompt_hashes.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <span>

namespace rhea {
namespace {

constexpr const char* kSharesName = "held_out.json";
constexpr const char* kHashesName = "trained_examples.xxh64";

// Hashing reads the corpus at every start, and each checkpoint holds up to 32 bytes per document.
bool is_small_enough_to_hash(const Corpora& corpora) {
  constexpr std::int64_t kMaxTokens = 100'000'000;
  constexpr std::int64_t kMaxDocuments = 1'000'000;
  return total_of(corpora, &TokenCorpus::num_tokens) <= kMaxTokens &&
         total_of(corpora, &TokenCorpus::num_documents) <= kMaxDocuments;
}

// All by which a document is recognized: its document_hash(), the hash that the split goes by, and those of its record.
using DocumentNames = std::array<std::uint64_t, 4>;

DocumentNames names_of_document(const TokenCorpus& corpus, std::int64_t document, std::optional<std::uint64_t> split_hash) {
  const std::uint64_t tokens = document_hash(corpus, document);
  const PromptHashes& record = corpus.prompt_hashes(document);
  if (record.inputs != 0) {
    return {tokens, record.prompt, record.inputs, record.text_key != 0 ? record.text_key : tokens};
  }
  return {tokens, split_hash.value_or(tokens), record.example != 0 ? record.example : tokens, tokens};
}

std::vector<DocumentNames> split_hashes(const Corpora& corpora, const DataLoaderOptions& options) {
  std::vector<DocumentNames> hashes;
  for (const auto& corpus : corpora) {
    const CorpusSplit split(corpus, options);
    const std::vector<std::uint64_t> prompts = split_hashes_of(*corpus, options);
    const std::int64_t item_size = options.pairs ? 2 : 1;
    for (std::int64_t document = 0; document < corpus->num_documents(); ++document) {
      if (split.contains(document)) {
        const auto split_hash = prompts.empty() ? std::nullopt : std::optional(prompts[document / item_size]);
        hashes.push_back(names_of_document(*corpus, document, split_hash));
      }
    }
  }
  return hashes;
}

void sort_unique(std::vector<std::uint64_t>& hashes) {
  std::ranges::sort(hashes);
  hashes.erase(std::unique(hashes.begin(), hashes.end()), hashes.end());
}

// Tells whether a key of `shares` names one of these datasets, however it was split.
bool has_dataset(const TrainedExamples& examples, std::string_view key) {
  return std::ranges::any_of(examples.shares,
                             [key](const auto& own) { return own.first.starts_with(key.substr(0, key.find(' '))); });
}

// Two splits of one dataset train on at least about half of each other's examples.
bool recognizes_tokens(const TrainedExamples& earlier, const TrainedExamples& now) {
  const auto is_known = [&earlier](std::uint64_t hash) { return std::ranges::binary_search(earlier.hashes, hash); };
  return 4 * std::ranges::count_if(now.hashes, is_known) > std::ssize(now.hashes);
}

bool was_trained_only_earlier(const DocumentNames& names, const TrainedExamples& earlier, const TrainedExamples& now) {
  return std::ranges::any_of(names, [&](std::uint64_t hash) {
    return std::ranges::binary_search(earlier.hashes, hash) && !std::ranges::binary_search(now.hashes, hash);
  });
}

}  // namespace

void TrainedExamples::add(const TrainedExamples& other) {
  for (const auto& [dataset, share] : other.shares) {
    double& smallest = shares.try_emplace(dataset, share).first->second;
    smallest = std::min(smallest, share);
  }
  hashes.insert(hashes.end(), other.hashes.begin(), other.hashes.end());
  sort_unique(hashes);
}

TrainedExamples trained_examples(const std::string& name, const Corpora& corpora, const DataLoaderOptions& options) {
  std::string identity = name;
  std::string prompts;
  for (const auto& corpus : corpora) {
    identity += fmt::format(" {}", corpus->num_documents());
    prompts += splits_by_hash(options) ? fmt::format(" {:016x}", hash_of_split(*corpus, options)) : "";
  }
  TrainedExamples examples;
  const bool holds_out = options.split == Split::kTraining;
  examples.shares[fmt::format("{:016x}{}", xxh64(identity), prompts)] = holds_out ? options.held_out_share : 0;
  if (is_small_enough_to_hash(corpora)) {
    for (const DocumentNames& names : split_hashes(corpora, options)) {
      examples.hashes.insert(examples.hashes.end(), names.begin(), names.end());
    }
    sort_unique(examples.hashes);
  }
  return examples;
}

std::int64_t HeldOutSet::num_examples() const {
  return count_split_examples(corpora, options);
}

std::set<std::uint64_t> trained_documents(const HeldOutSet& set, const TrainedExamples& earlier, const TrainedExamples& now) {
  // A large corpus records no hashes, and resuming on it must not read its held-out documents.
  const Corpora to_hash = earlier.hashes.empty() ? Corpora() : set.corpora;
  std::set<std::uint64_t> documents;
  for (const DocumentNames& names : split_hashes(to_hash, set.options)) {
    if (was_trained_only_earlier(names, earlier, now)) {
      documents.insert(names.front());
    }
  }
  return documents;
}

HeldOutSet without_trained(HeldOutSet set, const TrainedExamples& earlier, const TrainedExamples& now) {
  DataLoaderOptions& options = set.options;
  for (const auto& [dataset, share] : earlier.shares) {
    if (!has_dataset(now, dataset)) {
      continue;
    }
    if (share == 0 || now.shares.contains(dataset)) {
      options.held_out_share = std::min(options.held_out_share, share);
    } else if (!recognizes_tokens(earlier, now)) {
      warn_about(
          "overlap",
          "the model has seen this dataset with other prompts or another validation.split_by, so Rhea cannot check that the "
          "held-out examples are new to it");
    }
  }
  if (options.held_out_share == 0) {
    return {};
  }
  options.excluded.merge(trained_documents(set, earlier, now));
  std::erase_if(set.corpora, [&options](const auto& corpus) { return CorpusSplit(corpus, options).num_documents() == 0; });
  return set;
}

std::map<std::string, std::string> trained_examples_files(const TrainedExamples& examples) {
  std::vector<std::string> members;
  for (const auto& [dataset, share] : examples.shares) {
    members.push_back(fmt::format("{:?}: {}", dataset, share));
  }
  const std::string json = fmt::format("{{\"shares\": {{{}}}}}\n", fmt::join(members, ", "));
  const std::string bytes(reinterpret_cast<const char*>(examples.hashes.data()), std::span(examples.hashes).size_bytes());
  return {{kSharesName, json}, {kHashesName, bytes}};
}

std::optional<TrainedExamples> read_trained_examples(const std::filesystem::path& checkpoint) {
  if (!std::filesystem::exists(checkpoint / kSharesName)) {
    return std::nullopt;
  }
  TrainedExamples examples;
  const JsonFile file(checkpoint / kSharesName);
  for (const auto& [dataset, share] : file.top()["shares"].fields()) {
    examples.shares.emplace(dataset, share.number());
  }
  const std::string bytes = read_file(checkpoint / kHashesName);
  examples.hashes.resize(bytes.size() / sizeof(std::uint64_t));
  std::copy_n(bytes.data(), std::span(examples.hashes).size_bytes(), reinterpret_cast<char*>(examples.hashes.data()));
  return examples;
}

}  // namespace rhea
