#include "rhea/eval/example_records.h"

#include "rhea/core/log.h"
#include "rhea/core/log_filter.h"
#include "rhea/data/loader/split.h"
#include "rhea/data/sample_formats/prompt_hashes.h"
#include "rhea/data/sample_formats/sample_format.h"
#include "rhea/data/table/table_dataset.h"
#include "rhea/data/table/table_records.h"
#include "rhea/eval/run_data.h"
#include "rhea/train/build_dataset.h"

#include <cstdlib>

namespace rhea {
namespace {

namespace fs = std::filesystem;

// Keeps a second copy of the data, with columns that were never trained on, out of the user's cache.
class TemporaryCache {
 public:
  TemporaryCache() {
    std::error_code error;
    folder_ = fs::temp_directory_path(error) / "rhea-columns-XXXXXX";
    if (error || mkdtemp(folder_.data()) == nullptr) {
      fail("cannot create {}", folder_);
    }
  }
  TemporaryCache(const TemporaryCache&) = delete;
  TemporaryCache& operator=(const TemporaryCache&) = delete;
  ~TemporaryCache() {
    std::error_code ignored;
    fs::remove_all(folder_, ignored);
  }

  [[nodiscard]] const std::string& folder() const { return folder_; }

 private:
  std::string folder_;
};

using DocumentPlace = std::pair<std::size_t, std::int64_t>;  // a corpus, and a document of it

std::multimap<DocumentPlace, std::int64_t> examples_by_place(const Task& task, const Corpora& corpora) {
  std::multimap<DocumentPlace, std::int64_t> examples;
  for (std::int64_t i = 0; i < task.size; ++i) {
    const Example example = task.example(i, kUnlimitedContext);
    for (std::size_t corpus = 0; corpus < corpora.size(); ++corpus) {
      if (example.index < corpora[corpus]->num_documents() &&
          document_hash(*corpora[corpus], example.index) == example.document_hash) {
        examples.emplace(DocumentPlace(corpus, example.index), i);
      }
    }
  }
  return examples;
}

// The documents are the rows in their order, without those that were skipped.
std::vector<std::string> records_of_table(const Task& task, const DatasetConfig& config, const Tokenizer& tokenizer) {
  const Dataset dataset = build_dataset(config, tokenizer);
  const auto examples = examples_by_place(task, dataset.corpora);
  std::vector<std::string> records(task.size);
  DocumentPlace next = {0, 0};
  table_records(config)->visit([&](const JsonView& record) {
    const TokenCorpus& corpus = *dataset.corpora[next.first];
    PromptHashes hashes;
    dataset.format->hash_prompt(record, hashes);
    if (hashes.example != corpus.prompt_hashes(next.second).example) {
      return true;
    }
    for (auto [example, end] = examples.equal_range(next); example != end; ++example) {
      records[example->second] = record.to_json();
    }
    if (++next.second == corpus.num_documents()) {
      next = {next.first + 1, 0};
    }
    return next.first < dataset.corpora.size();
  });
  return records;
}

std::vector<std::string> records_of_chats(const Task& task, DatasetConfig dataset, const Tokenizer& tokenizer) {
  const TemporaryCache cache;
  dataset.cache_folder = cache.folder();
  dataset.columns = {"*"};
  dataset.streaming = false;
  const Corpora corpora = build_dataset(dataset, tokenizer).corpora;
  std::vector<std::string> records(task.size);
  for (const auto& [place, example] : examples_by_place(task, corpora)) {
    records[example] = corpora[place.first]->columns(place.second);
  }
  return records;
}

}  // namespace

std::vector<std::string> records_of_examples(const Task& task, const DatasetConfig& dataset, const Tokenizer& tokenizer) {
  if (!has_responses(task) || !(is_table(dataset) || is_small_and_local(dataset))) {
    return {};
  }
  try {
    const LogFilter said_before(LogFilter::Drops::kAll);
    return is_table(dataset) ? records_of_table(task, dataset, tokenizer) : records_of_chats(task, dataset, tokenizer);
  } catch (const Error& error) {
    log_info("examples.jsonl gets no columns of the records: {}", error.what());
    return {};
  }
}

}  // namespace rhea
