#include "rhea/serve/predict/prompt_reader.h"

#include "rhea/chat/messages.h"
#include "rhea/core/json_string.h"
#include "rhea/core/log.h"
#include "rhea/core/text.h"
#include "rhea/data/readers/field_names.h"
#include "rhea/data/sample_formats/chat_record.h"
#include "rhea/pretrained/description.h"

#include <fmt/ranges.h>

#include <algorithm>

namespace rhea {
namespace {

using MapEntries = std::vector<std::string>;  // name=column

constexpr const char* kEmptyOutput = "rhea_empty_output";  // a column that stands in for the response

std::string mapped_name(const std::string& entry) {
  return entry.substr(0, entry.find('='));
}

std::string mapped_column(const std::string& entry) {
  return entry.substr(entry.find('=') + 1);
}

bool maps_response(const std::string& entry) {
  return is_one_of_fields(mapped_name(entry), kResponseNames);
}

// A record need not have the response column. If it has, the map keeps that column out of the prompt.
ChatRecordReader reader_for(const JsonView& record, MapEntries map) {
  std::erase_if(map, [&](const std::string& entry) { return maps_response(entry) && !find_field(record, mapped_column(entry)); });
  return ChatRecordReader(map, /*reads_prompts=*/true);
}

bool has_prompt_columns(const ChatRecordReader& reader, const JsonView& record) {
  try {
    return reader.find_schema(record).has_value();
  } catch (const Error&) {  // a mapped column is missing
    return false;
  }
}

MapEntries with_trained_response(MapEntries map, const MapEntries& trained) {
  const auto response = std::ranges::find_if(trained, maps_response);
  if (response != trained.end() && std::ranges::none_of(map, maps_response) &&
      std::ranges::count(map, mapped_column(*response), mapped_column) == 0) {
    map.push_back(*response);
  }
  return map;
}

MapEntries choose_chat_columns(const JsonView& record, MapEntries trained) {
  std::erase_if(trained, [](const std::string& entry) { return entry.starts_with("chosen=") || entry.starts_with("rejected="); });
  if (has_prompt_columns(reader_for(record, trained), record)) {
    return trained;
  }
  MapEntries usual = with_trained_response({}, trained);
  if (has_prompt_columns(reader_for(record, usual), record)) {
    if (record.names().size() > 1) {
      log_warning("the rows lack the columns that the model was trained on: {}", fmt::join(trained, ","));
    }
    return usual;
  }
  if (record.names().size() != 1) {
    fail_usage("{}: which of the columns {} is the prompt? Add dataset.column_map=prompt=COLUMN", record.file(),
               list_fields(record));
  }
  return {fmt::format("prompt={}", record.names().front())};
}

// The user's entries replace the trained ones of the same name.
MapEntries template_columns(MapEntries map, const MapEntries& trained) {
  for (const std::string& entry : trained) {
    if (std::ranges::count(map, mapped_name(entry), mapped_name) == 0) {
      map.push_back(entry);
    }
  }
  std::erase_if(map, [](const std::string& entry) { return mapped_name(entry) == "output"; });
  map.push_back(fmt::format("output={}", kEmptyOutput));
  return map;
}

// Renders the record as training does, with an empty response.
ChatRecord apply_prompt_template(const SampleFormat& format, const JsonView& record) {
  std::string json = with_json_member(record.to_json(), kEmptyOutput, R"("")");
  std::vector<Sample> samples;
  try {
    format.add_samples(JsonParser().parse(record.file(), json), samples);
  } catch (const Error& error) {
    const std::string_view message = error.what();
    return {.defect = std::string(message.substr(0, message.rfind("; the record has")))};
  }
  return {.messages = {make_message("user", samples.front().text)}};
}

ChatRecord read_chat_prompt(const ChatRecordReader& reader, const JsonView& record, const std::string& system) {
  ChatRecord chat = has_prompt_columns(reader, record) ? reader.read(record) : ChatRecord();
  chat.messages.resize(chat.messages.size() - chat.reference_messages);
  const std::string* first_role = chat.messages.empty() ? nullptr : role_of(chat.messages.front());
  if (!system.empty() && first_role != nullptr && *first_role != "system") {
    chat.messages.insert(chat.messages.begin(), make_message("system", system));
  }
  if (chat.messages.empty() && chat.defect.empty()) {
    chat.defect = "it has no prompt";
  }
  return chat;
}

}  // namespace

PromptReader::PromptReader(const PredictConfig& config, const JsonView& first) : system_(config.system) {
  const Description trained = describe_model(open_pretrained(config.model));
  const DatasetConfig& dataset = trained.dataset;
  if (trained.has_text_prompts() && !system_.empty()) {
    fail_usage("predict.system would have no effect: {} was trained without a chat template", config.model);
  }
  if (has_prompt_template(dataset)) {
    template_ = build_instruct_format(
        {.prompt_template = dataset.prompt_template, .column_map = template_columns(config.column_map, dataset.column_map)});
    log_info("prompts are made by the model's template {:?}", dataset.prompt_template);
    if (dataset.prompt_template.ends_with(' ')) {
      log_warning(
          "the template's last space is tokenized as before a word. Responses that start with a digit may differ from rhea "
          "eval's");
    }
    return;
  }
  column_map_ = config.column_map.empty() ? choose_chat_columns(first, dataset.column_map)
                                          : with_trained_response(config.column_map, dataset.column_map);
  log_info("reading the rows as {}", describe_schema(reader_for(first, column_map_).require_schema(first)));
}

PromptRow PromptReader::read(const JsonView& record) const {
  ChatRecord chat =
      template_ ? apply_prompt_template(*template_, record) : read_chat_prompt(reader_for(record, column_map_), record, system_);
  return {.place = record.file(), .json = {}, .messages = std::move(chat.messages), .tools = chat.tools, .defect = chat.defect};
}

std::string with_json_member(std::string_view object, std::string_view name, std::string_view value) {
  const std::string_view members = trimmed(object.substr(0, object.rfind('}')));
  return fmt::format("{}{}{}: {}}}", members, members == "{" ? "" : ", ", json_string(name), value);
}

}  // namespace rhea
