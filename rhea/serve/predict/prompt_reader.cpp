#include "rhea/serve/predict/prompt_reader.h"

#include "rhea/chat/messages.h"
#include "rhea/chat/normalize/message_fields.h"
#include "rhea/core/json_string.h"
#include "rhea/core/log.h"
#include "rhea/core/text.h"
#include "rhea/data/pictures/media_references.h"
#include "rhea/data/pictures/picture_records.h"
#include "rhea/data/readers/field_names.h"
#include "rhea/data/resolved_dataset.h"
#include "rhea/data/sample_formats/build_format.h"
#include "rhea/data/sample_formats/chat_record.h"
#include "rhea/data/sample_formats/record_fields.h"
#include "rhea/data/sample_formats/template_variables.h"
#include "rhea/data/table/file_columns.h"
#include "rhea/data/table/table_example.h"
#include "rhea/serve/predict/column_checks.h"
#include "rhea/tokenizers/pictures/picture_tokens.h"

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
ChatRecordReader reader_for(const JsonView& record, MapEntries map, const ReadOptions& rules = {}) {
  std::erase_if(map, [&](const std::string& entry) { return maps_response(entry) && !find_field(record, mapped_column(entry)); });
  return ChatRecordReader(map, /*reads_prompts=*/true, rules);
}

MapEntries with_trained_response(MapEntries map, const MapEntries& trained) {
  const auto response = std::ranges::find_if(trained, maps_response);
  if (response != trained.end() && std::ranges::none_of(map, maps_response) &&
      std::ranges::count(map, mapped_column(*response), mapped_column) == 0) {
    map.push_back(*response);
  }
  return map;
}

// Such a row would get no response. A name is a usual one, or a single word above a longer text.
void reject_sentence_as_header(const JsonView& record) {
  const std::string_view name = trimmed(record.names().front());
  const bool is_word = name.find_first_of(" ?.!") == std::string_view::npos;
  const bool is_name = has_known_field_name(std::vector{std::string(name)}) || names_media(name) ||
                       (is_word && trimmed(field_text(record, record.names().front())).find(' ') != std::string_view::npos);
  if (record.names().size() == 1 && !is_name) {
    fail_usage(
        "{}: the first row, {:?}, may be a prompt or the name of the column. If it is a prompt, add a row \"prompt\" above it. "
        "If it is the name, add {}",
        record.file(), name, ColumnMap({}).setting_with({{"prompt", std::string(name)}}));
  }
}

// A column named "prompt" is meant as one. Another may be any part of the row.
void require_same_prompt(const JsonView& record, const MapEntries& usual, const MapEntries& trained) {
  const ChatSchema schema = reader_for(record, usual).require_schema(record);
  if (schema.messages.empty() && !schema.has_request && schema.prompt != "prompt") {
    fail_usage("{}: the rows lack the columns that the model was trained on: {}. To take the prompt from {:?}, add {}",
               record.file(), fmt::join(trained, ","), schema.prompt,
               ColumnMap({}).setting_with({{"prompt", std::string(schema.prompt)}}));
  }
}

MapEntries choose_chat_columns(const JsonView& record, MapEntries trained) {
  std::erase_if(trained, [](const std::string& entry) { return entry.starts_with("chosen=") || entry.starts_with("rejected="); });
  if (reader_for(record, trained).has_schema(record)) {
    return trained;
  }
  MapEntries usual = with_trained_response({}, trained);
  if (reader_for(record, usual).has_schema(record)) {
    if (record.names().size() > 1) {
      require_same_prompt(record, usual, trained);
    }
    return usual;
  }
  if (record.names().size() != 1) {
    reject_nested_messages(record, "");
    fail_usage(
        "{}: which of the columns {} is the prompt? Add dataset.column_map=prompt=COLUMN, or for several dataset.inputs=A,B",
        record.file(), list_fields(record));
  }
  reject_sentence_as_header(record);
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
    samples = format.read_samples(JsonParser().parse(record.file(), json)).samples;
  } catch (const PromptTemplateError& error) {
    return {.defect = error.problem()};
  } catch (const Error& error) {
    return {.defect = error.what()};
  }
  return {.messages = {make_message("user", samples.front().text)}, .unused_fields = samples.front().unused_fields};
}

// Returns the columns in which the rows have the trained inputs.
std::vector<std::string> find_table_inputs(const PredictConfig& config, std::vector<std::string> inputs, const JsonView& header) {
  if (!config.inputs.empty()) {
    return renamed_inputs(config.inputs, inputs);
  }
  if (inputs.size() == 1 && config.column_map.size() == 1 && mapped_name(config.column_map.front()) == "prompt") {
    return mapped_columns(config.column_map);
  }
  if (inputs.size() == 1 && config.column_map.empty() && !find_field(header, inputs.front())) {
    const auto only = header.names().size() == 1 ? header.names().front() : match_field(header, "prompt");
    if (only && *only != "prompt") {
      reject_sentence_as_header(header);
      log_info("the rows' only prompt is {:?}, which the model reads as {:?}", *only, inputs.front());
    }
    return {std::string(only.value_or(inputs.front()))};
  }
  const ColumnMap renamed(config.column_map, inputs);
  for (std::string& input : inputs) {
    input = std::string(renamed.column_of(input));
  }
  return inputs;
}

bool holds_chats_instead(const PredictConfig& config, const std::vector<std::string>& inputs, const JsonView& header) {
  const auto is_there = [&](const std::string& column) { return find_field(header, column).has_value(); };
  return config.column_map.empty() && is_there("messages") && std::ranges::none_of(inputs, is_there);
}

// The input is a part of the user message, which the model has never seen without it.
void check_trained_input(const MapEntries& map, const ChatSchema& schema, const JsonView& header) {
  const auto input = std::ranges::find(map, "input", mapped_name);
  if (input == map.end() || mapped_column(*input).empty() || schema.prompt.empty() || find_field(header, mapped_column(*input))) {
    return;
  }
  if (header.names() == std::vector<std::string_view>{"prompt"}) {
    log_warning("the model was trained with the column {:?}, which the rows lack", mapped_column(*input));
    return;
  }
  require_prompt_columns(header, std::array{mapped_column(*input)},
                         "The model was trained with it. To predict without it, add " +
                             shell_setting("dataset.column_map", fmt::format("prompt={}", schema.prompt)));
}

}  // namespace

PromptReader::PromptReader(const PredictConfig& config, TrainedTask task, const JsonView& first, const JsonView& header)
    : task_(std::move(task)), system_(config.system) {
  if (task_.description.has_text_prompts() && !system_.empty()) {
    fail_usage("predict.system would have no effect: {} was trained without a chat template", config.model);
  }
  if (has_prompt_template(task_.description.dataset)) {
    choose_template(config, first);
  } else if (!config.inputs.empty() || (task_.is_table() && !holds_chats_instead(config, task_.table.inputs, header))) {
    choose_inputs(config, header);
  } else {
    choose_chat(config, first, header);
  }
}

void PromptReader::choose_template(const PredictConfig& config, const JsonView& first) {
  const DatasetConfig& dataset = task_.description.dataset;
  if (!config.inputs.empty()) {
    fail_usage("dataset.inputs would have no effect: the model's template {:?} makes its prompts", dataset.prompt_template);
  }
  template_ = build_instruct_format(
      {.prompt_template = dataset.prompt_template, .column_map = template_columns(config.column_map, dataset.column_map)});
  log_info("prompts are made by the model's template {:?}", dataset.prompt_template);
  if (const ChatRecord chat = apply_prompt_template(*template_, first); chat.defect.empty()) {
    log_prompt_columns(first, other_columns(first, chat.unused_fields));
  }
}

void PromptReader::choose_inputs(const PredictConfig& config, const JsonView& header) {
  input_names_ = task_.is_table() ? task_.table.inputs : config.inputs;
  inputs_ = task_.is_table() ? find_table_inputs(config, input_names_, header) : config.inputs;
  require_prompt_columns(
      header, inputs_,
      fmt::format("The prompt is made of {:?}. If your columns have other names, list them in this order in dataset.inputs",
                  fmt::join(input_names_, ", ")));
  log_prompt_columns(header, inputs_);
}

void PromptReader::choose_chat(const PredictConfig& config, const JsonView& first, const JsonView& header) {
  const MapEntries& trained = task_.description.dataset.column_map;
  column_map_ =
      config.column_map.empty() ? choose_chat_columns(first, trained) : with_trained_response(config.column_map, trained);
  const ChatRecordReader reader = reader_for(first, column_map_, read_options(task_.description.dataset));
  const ChatSchema schema = reader.require_schema(first);
  MapEntries given = config.column_map;
  std::erase_if(given, maps_response);
  require_prompt_columns(header, mapped_columns(given), "Correct dataset.column_map");
  if (!schema.prompt.empty() && !schema.has_request) {
    reject_nested_messages(first, schema.prompt);
  }
  check_trained_input(column_map_, schema, header);
  const std::string doubt = std::ranges::all_of(column_map_, maps_response) ? doubt_about_prompt(first, schema) : "";
  log_info("reading the rows as {}", describe_schema(schema));
  std::vector<std::string> used = columns_of_prompt(schema);
  for (const auto& [name, field] : header.fields()) {
    if (task_.takes_pictures && is_picture_field(field)) {
      used.emplace_back(name);
    }
  }
  log_prompt_columns(header, used);
  if (!doubt.empty()) {
    log_warning("{}", doubt);
  }
}

ChatRecord PromptReader::read_chat(const JsonView& record) const {
  if (!task_.takes_pictures) {
    return read_tagged_chat(record);
  }
  JsonParser parser;
  std::string json = with_tagged_pictures(record, task_.rules);
  const JsonView tagged = parser.parse(record.file(), json);
  for (std::size_t i = 0; i < inputs_.size(); ++i) {
    if (task_.is_picture_column(input_names_[i])) {
      require_picture_cell(tagged, inputs_[i], task_.rules);
      if (trimmed(field_text(tagged, inputs_[i])).empty()) {
        return {.defect =
                    fmt::format("the picture in {:?} is missing. To have the row answered without one, write []", inputs_[i])};
      }
    } else if (const auto cell = find_field(tagged, inputs_[i]); cell && !task_.is_table()) {
      require_tagged(*cell, task_.rules);
    }
  }
  ChatRecord chat = read_tagged_chat(tagged);
  if (reads_pictures(task_.description.dataset) && chat.defect.empty() &&
      std::ranges::none_of(chat.messages, has_picture, content_text)) {
    if (inputs_.empty() && has_picture(tagged.to_json())) {
      return {.defect = R"(the row names a picture that the model does not see. Rename that field to "image", or remove it)"};
    }
    chat.warnings.emplace(kLacksPicture);
  }
  return chat;
}

ChatRecord PromptReader::read_tagged_chat(const JsonView& record) const {
  if (template_) {
    return apply_prompt_template(*template_, record);
  }
  if (!inputs_.empty()) {
    const std::string prompt = table_prompt(input_names_, table_cells(record, inputs_));
    const std::string defect = cell_defect("input", prompt);
    if (!defect.empty()) {
      return {.defect = defect};
    }
    return {.messages = {make_message("user", prompt)}};
  }
  const ChatRecordReader reader = reader_for(record, column_map_, task_.rules);
  return reader.has_schema(record) ? reader.read(record) : ChatRecord();
}

void PromptReader::add_unreadable_pictures(const JsonView& record, UnreadablePictures& unreadable) const {
  std::vector<std::string> columns;
  for (std::size_t i = 0; i < inputs_.size(); ++i) {
    if (task_.is_picture_column(input_names_[i])) {
      columns.push_back(inputs_[i]);
    }
  }
  unreadable.add_row(record, columns);
  if (inputs_.empty()) {
    unreadable.add_chat(record);
  }
}

PromptRow PromptReader::read(const JsonView& record, std::set<std::string>* warnings) const {
  ChatRecord chat = read_chat(record);
  if (warnings != nullptr && task_.takes_pictures) {
    warnings->merge(chat.warnings);
  }
  chat.messages.resize(chat.messages.size() - chat.reference_messages);
  if (!system_.empty() && !chat.messages.empty() && string_field(chat.messages.front(), "role") != "system") {
    chat.messages.insert(chat.messages.begin(), make_message("system", system_));
  }
  if (chat.messages.empty() && chat.defect.empty()) {
    chat.defect = "it has no prompt";
  }
  if (!chat.tools.truth() && task_.source.tools.empty()) {
    chat.tools = {};  // some templates announce even an empty list
  }
  return {.place = record.file(),
          .json = {},
          .messages = std::move(chat.messages),
          .tools = chat.tools,
          .variables = chat.variables,
          .defect = chat.defect};
}

std::string with_json_member(std::string_view object, std::string_view name, std::string_view value) {
  const std::string_view members = trimmed(object.substr(0, object.rfind('}')));
  return fmt::format("{}{}{}: {}}}", members, members == "{" ? "" : ", ", json_string(name), value);
}

}  // namespace rhea
