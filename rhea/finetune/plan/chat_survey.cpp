#include "rhea/finetune/plan/chat_survey.h"

#include "rhea/chat/find_template.h"
#include "rhea/chat/known_templates.h"
#include "rhea/chat/normalize/message_fields.h"
#include "rhea/config/spec/run_spec.h"
#include "rhea/core/failure.h"
#include "rhea/core/log.h"
#include "rhea/core/log_filter.h"
#include "rhea/data/readers/field_names.h"
#include "rhea/data/resolved_dataset.h"
#include "rhea/data/sample_formats/chat_record.h"
#include "rhea/data/sample_formats/pair_record.h"
#include "rhea/data/sample_formats/record_fields.h"
#include "rhea/data/sample_formats/values/list_values.h"
#include "rhea/data/table/table_dataset.h"
#include "rhea/finetune/base_model.h"
#include "rhea/finetune/plan/parent_model.h"
#include "rhea/pretrained/pretrained.h"

#include <algorithm>

namespace rhea {
namespace {

// The plan reports what is wrong with the data, with advice.
void visit_surveyed_chats(const DatasetConfig& dataset, const std::function<bool(const JsonView&)>& visit) {
  const LogFilter said_by_the_plan(LogFilter::Drops::kAll);
  failure_of([&] {
    visit_records(dataset_files(dataset, resolve_dataset(dataset).config.path), mapped_columns(dataset.column_map), visit);
  });
}

bool has_tool_call(const jinja::Value& message) {
  return get_field(message, "tool_calls").truth();
}

bool record_has_tools(const JsonView& record, const DatasetConfig& dataset) {
  const std::string json = record.to_json();
  if (json.find("tool") == std::string::npos && json.find("function") == std::string::npos) {
    return false;  // which spares reading nearly all records of other data
  }
  if (spec_of(dataset).format == DataFormat::kPreference) {
    const PairRecord pair = read_pair(record, pair_columns(dataset.column_map));
    return pair.tools.truth() || std::ranges::any_of(pair.chats.front(), has_tool_call);
  }
  const ChatRecord chat = ChatRecordReader(dataset.column_map, spec_of(dataset).format == DataFormat::kPrompt).read(record);
  return chat.tools.truth() || std::ranges::any_of(chat.messages, has_tool_call);
}

bool data_has_tools(const DatasetConfig& dataset) {
  bool found = !dataset.tools.empty();
  if (!found && !is_table(dataset)) {
    visit_surveyed_chats(dataset, [&](const JsonView& record) {
      found = record_has_tools(record, dataset);
      return !found;
    });
  }
  return found;
}

}  // namespace

void reject_listed_responses(const DatasetConfig& dataset) {
  const auto names_answers = [](const std::string& entry) { return entry.starts_with("answer="); };
  if (spec_of(dataset).format != DataFormat::kChat || is_table(dataset) ||
      std::ranges::any_of(dataset.column_map, names_answers)) {
    return;
  }
  const ChatRecordReader reader(dataset.column_map);
  std::string message;
  visit_surveyed_chats(dataset, [&](const JsonView& record) {
    const std::optional<ChatSchema> schema = reader.find_schema(record);
    const auto response = schema ? find_field(record, schema->response) : std::nullopt;
    if (response && text_list(*response).size() > 1 && !is_list_response(record, schema->response)) {
      message = fmt::format("{}: the response is a list of texts. {}", record.file(),
                            settings_for_list(dataset.column_map, schema->response));
    }
    return message.empty() && (!schema || schema->messages.empty());
  });
  if (!message.empty()) {
    fail_usage("{}", message);
  }
}

void add_tools_if_needed(FinetuneConfig& config, const KeyTable& keys) {
  DatasetConfig& dataset = config.dataset;
  const DataFormat format = spec_of(dataset).format;
  const bool has_chats = format == DataFormat::kChat || format == DataFormat::kPrompt || format == DataFormat::kPreference;
  if (!has_chats || !dataset.chat_template.empty() || keys.is_given("dataset.chat_template") || !data_has_tools(dataset)) {
    return;
  }
  failure_of([&] {  // the plan reports what is wrong with the model
    const std::string with_tools(kToolsTemplate);
    const std::filesystem::path tokenizer =
        config.tokenizer.path.empty()
            ? open_model_header(config.model.path, /*needs_tokenizer=*/true, *saved_runs_of(config.job)).tokenizer
            : std::filesystem::path(config.tokenizer.path);
    if (find_chat_template(with_tools, tokenizer, "").source() != find_chat_template("", tokenizer, "").source()) {
      dataset.chat_template = with_tools;
      log_info("dataset.chat_template = {}, because the chats have tools and the model's template has none", with_tools);
    }
  });
}

}  // namespace rhea
