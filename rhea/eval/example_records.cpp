#include "rhea/eval/example_records.h"

#include "rhea/core/error.h"
#include "rhea/core/hash.h"
#include "rhea/core/json_string.h"
#include "rhea/core/log.h"
#include "rhea/core/log_filter.h"
#include "rhea/core/text.h"
#include "rhea/data/loader/split.h"
#include "rhea/data/readers/document_reader.h"
#include "rhea/data/readers/split_records.h"
#include "rhea/data/resolved_dataset.h"
#include "rhea/data/sample_formats/prompt_hashes.h"
#include "rhea/data/sample_formats/sample_format.h"
#include "rhea/data/table/table_dataset.h"
#include "rhea/data/table/table_records.h"
#include "rhea/eval/run_data.h"
#include "rhea/train/build_dataset.h"
#include "rhea/train/builders/dataset.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <map>

namespace rhea {
namespace {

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

std::string used_columns_of(const JsonView& record, const SampleFormat& format, const DatasetConfig& dataset) {
  const std::vector<Sample> samples = format.read_samples(record).samples;
  const auto is_used = [&](std::string_view name) {
    const auto ignores_it = [name](const Sample& sample) { return std::ranges::count(sample.unused_fields, name) > 0; };
    const auto keeps_it = [name](const std::string& column) { return column == "*" || column == name; };
    return std::ranges::none_of(samples, ignores_it) || std::ranges::any_of(dataset.columns, keeps_it) ||
           name == dataset.weight_column;
  };
  std::vector<std::string> members;
  for (const auto& [name, value] : record.fields()) {
    if (is_used(name)) {
      members.push_back(fmt::format("{}:{}", json_string(name), value.to_json()));
    }
  }
  return fmt::format("{{{}}}", fmt::join(members, ","));
}

using NumberedVisitor = std::function<bool(const JsonView&, const SourceFile&, std::int64_t)>;

// A record's place ends with its line, row or element.
std::int64_t number_of_place(std::string_view place) {
  return parse_number<std::int64_t>(place.substr(place.find_last_not_of("0123456789") + 1)).value_or(0);
}

// A cell may span lines, which a spreadsheet shows as one row. So this must see the rows of other splits too.
TableRecords::Visitor csv_row_counter(const SourceFile& file, const NumberedVisitor& visit) {
  return [&file, &visit, breaks = std::int64_t{0}](const JsonView& record) mutable {
    const std::int64_t row = number_of_place(record.file()) - breaks;
    for (const auto& [name, cell] : record.fields()) {
      breaks += std::ranges::count(cell.string(), '\n');
    }
    return (!file.sheet.empty() && !is_in_split(record, file.sheet)) || visit(record, file, row);
  };
}

void visit_numbered_rows(const DatasetConfig& dataset, const NumberedVisitor& visit) {
  const auto rows = table_records(dataset);
  for (std::size_t i = 0; i < rows->files().size(); ++i) {
    const SourceFile& file = rows->files()[i];
    if (file.kind != SourceKind::kCsv && file.kind != SourceKind::kTsv) {
      rows->visit_file(i, [&](const JsonView& record) { return visit(record, file, number_of_place(record.file())); });
    } else if (file.sheet.empty()) {
      rows->visit_file(i, csv_row_counter(file, visit));
    } else {
      DatasetConfig whole = dataset;
      whole.path = {file.path.string()};
      whole.split.clear();
      table_records(whole)->visit(csv_row_counter(file, visit));
    }
  }
}

// The documents are the rows in their order, without those that were skipped.
std::vector<SourceRecord> records_of_table(const Task& task, const DatasetConfig& config, const Tokenizer& tokenizer,
                                           const Corpora& open) {
  const Corpora corpora = open.empty() ? build_dataset(config, tokenizer).corpora : open;
  const auto format = build_format(resolve_format(config), tokenizer);
  const auto examples = examples_by_place(task, corpora);
  std::vector<SourceRecord> records(task.size);
  DocumentPlace next = {0, 0};
  visit_numbered_rows(config, [&](const JsonView& record, const SourceFile& file, std::int64_t row) {
    if (next.first == corpora.size()) {
      return false;
    }
    const TokenCorpus& corpus = *corpora[next.first];
    if (format->hash_prompt(record).example != corpus.prompt_hashes(next.second).example) {
      return true;
    }
    for (auto [example, end] = examples.equal_range(next); example != end; ++example) {
      records[example->second] = {
          .json = record.to_json(), .file = file.path.string(), .row = row, .used = used_columns_of(record, *format, config)};
    }
    if (++next.second == corpus.num_documents()) {
      next = {next.first + 1, 0};
    }
    return true;
  });
  return records;
}

// The token cache has a hash of each document's record, so nothing is rendered again.
std::vector<SourceRecord> records_of_chats(const Task& task, const DatasetConfig& dataset, const Tokenizer& tokenizer,
                                           const Corpora& open) {
  std::vector<SourceRecord> records(task.size);
  const auto [format, rows] = open_whole_records(dataset, tokenizer);
  if (format == nullptr) {
    return records;
  }
  const Corpora corpora = open.empty() ? build_dataset(dataset, tokenizer).corpora : open;
  std::multimap<std::uint64_t, std::int64_t> wanted;
  for (const auto& [place, example] : examples_by_place(task, corpora)) {
    wanted.emplace(corpora[place.first]->prompt_hashes(place.second).record, example);
  }

  JsonParser parser;
  for (DocumentPart row; !wanted.empty() && rows->next(row);) {
    for (auto [example, end] = wanted.equal_range(xxh64(row.text)); example != end; example = wanted.erase(example)) {
      std::string json = row.columns;
      records[example->second] = {.json = row.columns, .used = used_columns_of(parser.parse("a record", json), *format, dataset)};
    }
  }
  return records;
}

}  // namespace

WholeRecords open_whole_records(const DatasetConfig& dataset, const Tokenizer& tokenizer) {
  auto [chats, layout] = resolve_dataset(dataset);
  const auto format = build_format(chats, tokenizer);
  if (format == nullptr) {
    return {};
  }
  chats.path.insert(chats.path.end(), layout.unmapped.begin(), layout.unmapped.end());
  SourceOptions options = source_options(dataset, chats.path, format);
  options.columns = {"*"};
  options.weight_column.clear();
  return {.format = format, .rows = open_documents(dataset_files(dataset, chats.path), options, read_options(dataset))};
}

std::vector<SourceRecord> require_records(const Task& task, const DatasetConfig& dataset, const Tokenizer& tokenizer,
                                          const Corpora& open) {
  const LogFilter said_before(LogFilter::Drops::kAll);
  return is_table(dataset) ? records_of_table(task, dataset, tokenizer, open) : records_of_chats(task, dataset, tokenizer, open);
}

std::vector<SourceRecord> records_of_examples(const Task& task, const DatasetConfig& dataset, const Tokenizer& tokenizer,
                                              const Corpora& open) {
  if (!has_responses(task) || !(is_table(dataset) || is_small_and_local(dataset))) {
    return {};
  }
  try {
    return require_records(task, dataset, tokenizer, open);
  } catch (const InputError& error) {
    log_info("examples.jsonl gets no columns of the records: {}", error.what());
    return {};
  }
}

}  // namespace rhea
