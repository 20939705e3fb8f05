#include "rhea/eval/tasks/record_tools.h"

#include "rhea/chat/normalize/message_fields.h"
#include "rhea/chat/prompt_settings.h"
#include "rhea/chat/response_format.h"
#include "rhea/core/failure.h"
#include "rhea/core/hash.h"
#include "rhea/core/json_view.h"
#include "rhea/core/log.h"
#include "rhea/core/log_filter.h"
#include "rhea/data/readers/document_reader.h"
#include "rhea/data/sample_formats/pair_record.h"
#include "rhea/data/sample_formats/prompt_hashes.h"
#include "rhea/eval/example_records.h"
#include "rhea/eval/hosted/example_chats.h"
#include "rhea/train/build_dataset.h"

namespace rhea {
namespace {

// Returns None also for a record that the dataset's reader has skipped.
jinja::Value tools_of_record(std::string json, const DatasetConfig& dataset) {
  const std::string place = "a record";
  jinja::Value tools;
  failure_of([&] {
    JsonParser parser;
    const JsonView record = parser.parse(place, json, /*has_long_integers=*/true);
    if (dataset.format.starts_with("preference")) {
      tools = read_pair(record, pair_columns(dataset.column_map), read_options(dataset)).tools;
    } else {
      tools = read_chat_record(record, dataset).tools;
    }
  });
  return tools;
}

}  // namespace

TextParameters text_parameters_of(const jinja::Value& tools) {
  const std::string name = "tools";
  TextParameters parameters;
  JsonParser parser;
  for (const jinja::Value& tool : tools.is_none() ? std::vector<jinja::Value>() : jinja::iterate(tools)) {
    const jinja::Value function = get_field(tool, "function");
    std::string text = jinja::to_json(function.is_none() ? tool : function, {});
    add_text_parameters(parser.parse(name, text), parameters);
  }
  return parameters;
}

std::string in_common_form(std::string_view response, const std::shared_ptr<const ResponseFormat>& format,
                           const FindTools& tools) {
  const ResponseFormat& own = ResponseFormat::or_common(format);
  std::string common = own.in_common_form(response);
  if (!tools || own.has_common_calls || common.find(kHermesOpen) == std::string::npos) {
    return common;
  }
  return own.in_common_form(response, text_parameters_of(tools()));
}

void RecordTools::read_records() {
  const LogFilter said_before(LogFilter::Drops::kAll);
  const DatasetConfig resolved = resolve_format(dataset_);
  const WholeRecords records = open_whole_records(dataset_, *tokenizer_);
  std::unordered_map<std::uint64_t, jinja::Value> distinct;  // records with the same tools share them
  for (DocumentPart row; records.rows != nullptr && records.rows->next(row);) {
    if (const jinja::Value tools = tools_of_record(row.columns, resolved); !tools.is_none()) {
      by_record_[xxh64(row.text)] = distinct.try_emplace(xxh64(jinja::to_json(tools, {})), tools).first->second;
    }
  }
}

jinja::Value RecordTools::of_document(const TokenCorpus& corpus, std::int64_t document) {
  if (!std::exchange(is_read_, true)) {
    if (const auto failure = failure_of([this] { read_records(); })) {  // a file may go while its run trains
      log_warning("tool calls are read without the tools of their records: {}", *failure);
    }
  }
  const auto own = by_record_.find(corpus.prompt_hashes(document).record);
  return own != by_record_.end() ? own->second : read_default_tools(dataset_.tools, "dataset.tools");
}

}  // namespace rhea
