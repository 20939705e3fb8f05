#include "rhea/data/loader/leaked_examples.h"

#include "rhea/core/error.h"
#include "rhea/core/process/outcome.h"
#include "rhea/data/loader/shared_exchanges.h"
#include "rhea/data/loader/split.h"

#include <algorithm>
#include <bit>

namespace rhea {
namespace {

std::uint64_t hash_of_record(const PromptHashes& record) {
  return record.example ^ std::rotl(record.system, 1);
}

struct LeakedExamples {
  std::set<std::uint64_t> documents;
  bool are_duplicates = false;  // of whole training records
  bool has_other_responses = false;
};

std::uint64_t hash_of_request(const PromptHashes& record) {
  return record.turns ^ std::rotl(record.system, 1);
}

std::vector<PromptHashes> trained_records(const HeldOutSet& validation, const Corpora& training, const TrainedExamples* only) {
  DataLoaderOptions options = validation.options;
  options.split = options.split == Split::kHeldOut ? Split::kTraining : Split::kAll;
  std::vector<PromptHashes> records;
  visit_examples_of_split(training, options, [&](const TokenCorpus& corpus, std::int64_t document) {
    if (only != nullptr && !std::ranges::binary_search(only->hashes, document_hash(corpus, document))) {
      return;
    }
    if (const PromptHashes& record = corpus.prompt_hashes(document); !record.exchanges.empty()) {
      records.push_back(record);
    }
  });
  return records;
}

LeakedExamples find_leaked_examples(const HeldOutSet& validation, const Corpora& training,
                                    const TrainedExamples* only = nullptr) {
  std::vector<PromptHashes> records = trained_records(validation, training, only);
  const std::size_t trained = records.size();
  std::vector<std::uint64_t> documents;
  visit_examples_of_split(validation.corpora, validation.options, [&](const TokenCorpus& corpus, std::int64_t document) {
    records.push_back(corpus.prompt_hashes(document));
    documents.push_back(document_hash(corpus, document));
  });
  const std::vector<std::size_t> new_exchanges = count_new_exchanges(records, trained);
  LeakedExamples leaked;
  std::set<std::uint64_t> without_duplicate;
  for (std::size_t i = 0; i < documents.size(); ++i) {
    if (new_exchanges[i] == 0 && !records[trained + i].exchanges.empty()) {
      leaked.documents.insert(documents[i]);
      without_duplicate.insert(hash_of_record(records[trained + i]));
    }
  }
  std::set<std::uint64_t> requests;
  for (const PromptHashes& record : std::span(records).first(trained)) {
    without_duplicate.erase(hash_of_record(record));
    requests.insert(hash_of_request(record));
  }
  // Without the duplicates, the other responses to trained prompts would be only those that disagree with the training.
  for (std::size_t i = 0; i < documents.size() && !leaked.documents.empty(); ++i) {
    const PromptHashes& record = records[trained + i];
    if (new_exchanges[i] > 0 && record.exchanges.size() == 1 && requests.contains(hash_of_request(record))) {
      leaked.documents.insert(documents[i]);
      leaked.has_other_responses = true;
    }
  }
  leaked.are_duplicates = without_duplicate.empty();
  return leaked;
}

}  // namespace

HeldOutSet without_leaked_examples(const HeldOutSet& validation, const Corpora& training) {
  const LeakedExamples leaked = find_leaked_examples(validation, training);
  if (leaked.documents.empty()) {
    return validation;
  }
  HeldOutSet rest = validation;
  rest.options.excluded = leaked.documents;
  std::erase_if(rest.corpora, [&rest](const auto& corpus) { return CorpusSplit(corpus, rest.options).num_documents() == 0; });
  const std::int64_t all = validation.num_examples();
  const std::string finding = fmt::format("{} of {} validation examples end in an exchange{} that a training record holds too",
                                          all - rest.num_examples(), all, leaked.has_other_responses ? " or have a prompt" : "");
  if (!rest.corpora.empty()) {
    warn_about("overlap", "{}, so they are not scored", finding);
    return rest;
  }
  if (leaked.are_duplicates) {
    return validation;  // which have a warning of their own
  }
  if (validation.options.split == Split::kHeldOut) {
    fail_usage("{}, so none can be scored. Name other conversations with validation.path, or set validation.enable=false",
               finding);
  }
  warn_about("overlap", "{}, so they are scored as training data", finding);
  return validation;
}

HeldOutSet without_trained_turns(HeldOutSet validation, const Corpora& training) {
  std::vector<PromptHashes> records = trained_records(validation, training, /*only=*/nullptr);
  const std::size_t trained = records.size();
  std::vector<std::vector<TargetRun>> responses;
  visit_examples_of_split(validation.corpora, validation.options, [&](const TokenCorpus& corpus, std::int64_t document) {
    records.push_back(corpus.prompt_hashes(document));
    responses.push_back(target_runs(corpus, document));
  });
  const std::vector<std::size_t> new_exchanges = count_new_exchanges(records, trained);
  std::int64_t chats = 0;
  for (std::size_t i = 0; i < responses.size() && !validation.options.pairs; ++i) {
    const std::size_t kept = new_exchanges[i];
    if (kept == 0 || kept >= std::min(responses[i].size(), records[trained + i].exchanges.size())) {
      continue;
    }
    const std::size_t first_new = responses[i].size() - kept;
    if (responses[i][first_new].begin < validation.options.seq_len) {  // or truncation would leave no target
      validation.options.excluded.insert(responses[i][first_new - 1].hash);
      ++chats;
    }
  }
  if (chats > 0) {
    warn_about(
        "overlap",
        "{} of {} validation examples have earlier exchanges that are trained on, so the loss counts only their later responses",
        chats, responses.size());
  }
  return validation;
}

std::set<std::uint64_t> leaked_documents(const Corpora& scored, const Corpora& training, const TrainedExamples& record) {
  return find_leaked_examples({.corpora = scored, .options = {}}, training, &record).documents;
}

std::vector<std::uint64_t> excluded_records(const HeldOutSet& set) {
  if (set.options.excluded.empty()) {
    return {};
  }
  DataLoaderOptions whole = set.options;
  whole.excluded.clear();
  std::set<std::uint64_t> records;
  visit_examples_of_split(set.corpora, whole, [&](const TokenCorpus& corpus, std::int64_t document) {
    const std::uint64_t record = hash_of_record(corpus.prompt_hashes(document));
    if (record != 0 && set.options.excluded.contains(document_hash(corpus, document))) {
      records.insert(record);
    }
  });
  return {records.begin(), records.end()};
}

void exclude_records(const Corpora& corpora, std::span<const std::uint64_t> records, DataLoaderOptions& options) {
  if (records.empty()) {
    return;
  }
  const std::set<std::uint64_t> wanted(records.begin(), records.end());
  const DataLoaderOptions whole = options;
  visit_examples_of_split(corpora, whole, [&](const TokenCorpus& corpus, std::int64_t document) {
    if (wanted.contains(hash_of_record(corpus.prompt_hashes(document)))) {
      options.excluded.insert(document_hash(corpus, document));
    }
  });
  const std::int64_t all = count_split_examples(corpora, whole);
  const std::int64_t left = count_split_examples(corpora, options);
  if (left == 0) {
    fail_usage("each validation example was trained on by one of these runs. Name others with dataset.path");
  }
  if (left < all) {
    warn_about("overlap", "{} of {} validation examples are not scored, because their last exchange was trained on", all - left,
               all);
  }
}

}  // namespace rhea
