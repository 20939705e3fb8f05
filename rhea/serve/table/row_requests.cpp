#include "rhea/serve/table/row_requests.h"

#include "rhea/chat/messages.h"
#include "rhea/core/failure.h"
#include "rhea/core/log.h"
#include "rhea/core/text.h"
#include "rhea/data/readers/field_names.h"
#include "rhea/data/sample_formats/record_fields.h"
#include "rhea/data/table/table_example.h"
#include "rhea/eval/model_use.h"
#include "rhea/serve/parameters.h"
#include "rhea/serve/pictures/uploads.h"
#include "rhea/serve/predict/trained_task.h"

#include <fmt/ranges.h>

namespace rhea::serve {
namespace {

const TrainedTask* table_of_model(const ServedModel& model) {
  return model.chat ? model.chat->table() : nullptr;
}

std::string upload_cell(const JsonView& cell, Uploads& uploads) {
  if (cell.is_null()) {
    reject_parameter(cell.key(), "the picture is missing. To have the row answered without one, send []");
  }
  std::string tags;
  for (const JsonView& url : cell.is_array() ? cell.items() : std::vector{cell}) {
    if (const auto failure = failure_of([&] { tags += uploads.add(url.string()); })) {
      reject_parameter(cell.key(), *failure);
    }
  }
  return tags;
}

std::string prompt_of_row(const JsonView& row, const TrainedTask& task, Uploads& uploads) {
  const TableSpec& table = task.table;
  for (const std::string& input : table.inputs) {
    if (!row.is_object() || !find_field(row, input)) {
      reject_parameter(row.key(), fmt::format("expected an object with the columns {:?}; an empty one may be null",
                                              fmt::join(table.inputs, ", ")));
    }
  }
  std::vector<std::string> cells = table_cells(row, table.inputs);
  for (std::size_t i = 0; i < cells.size(); ++i) {
    if (task.is_picture_column(table.inputs[i])) {
      cells[i] = upload_cell(field_at(row, table.inputs[i]), uploads);
    }
  }
  std::string prompt = table_prompt(table.inputs, cells);
  if (prompt.empty()) {
    reject_parameter(row.key(), "all inputs are empty");
  }
  return prompt;
}

void add_row_sequence(ApiRequest& request, const ChatFormat& chat, const JsonView& row) {
  const ServedModel& model = *request.model;
  const TrainedTask& task = *chat.table();
  const std::string message = prompt_of_row(row, task, *request.output.uploads);
  const std::string text = chat.render({make_message("user", message)}, jinja::Value(), {});
  RowPrompt prompt{.text = text, .row = message, .template_text = chat.source()};
  if (!exceeds_context(model, text)) {
    prompt.tokens = encode_text(model, text, /*with_bos=*/false);
  }
  if (prompt.tokens.empty() || std::ssize(prompt.tokens) > model.context) {
    reject_parameter(row.key(),
                     fmt::format("the row is longer than the context of {} tokens{}", model.context, cache_limit_note(model)),
                     "context_length_exceeded");
  }
  Request sequence = task.decoder.request(prompt, *model.grammars, task.limit, {.end_tokens = chat_end_tokens(model)});
  sequence.max_new_tokens = std::min(sequence.max_new_tokens, model.context - std::ssize(prompt.tokens) + 1);
  request_confidence(sequence, task.decoder.fields);
  request.output.in_reasoning = !chat.responses()->thought_opened_by(text).empty();
  request.sequences.push_back(std::move(sequence));
}

// All tokens but its labels' have one logit, so any other constraint spells the same text for every row.
void reject_for_classifier(const TrainedTask& task, std::string_view parameter) {
  if (task.table.is_of_classifier()) {
    reject_parameter(parameter, fmt::format("this classifier can write only its labels. Leave it out, or give a response_format "
                                            "whose JSON schema has the property {:?} with all labels",
                                            task.table.outputs.front().name));
  }
}

// A classifier's first token is its whole label, so max_tokens=1 or a stop at the line break cuts nothing off.
Completion with_whole_label(const TrainedTask& task, const Tokenizer& tokenizer, Completion completion, std::string_view text) {
  if (task.table.is_of_classifier() && !completion.tokens.empty()) {
    const std::string first = tokenizer.decode(std::vector<std::int32_t>{completion.tokens.front().id});
    if (first.ends_with(kLabelEnd) && trimmed(first) == trimmed(text)) {
      completion.reason = FinishReason::kEndToken;
    }
  }
  return completion;
}

}  // namespace

bool RowOutput::rewrites_content() const {
  return client || task->table.writes_lines || task->table.is_of_classifier();
}

std::shared_ptr<const RowOutput> read_row_output(const JsonView& body, const ServedModel& model, const OutputOptions& output) {
  const TrainedTask* task = table_of_model(model);
  if (task != nullptr && (!output.tool_names.empty() || body.has("guided_choice"))) {
    reject_for_classifier(*task, output.tool_names.empty() ? "guided_choice" : "tools");
    return nullptr;
  }
  if (task == nullptr || body.boolean("ignore_eos", false)) {
    return nullptr;
  }
  const bool changes_prompt = body.has("chat_template_kwargs") || body.has("reasoning_effort");
  RowOutput row{.task = task, .is_as_trained = body["messages"].items().size() == 1 && !changes_prompt && !output.logprobs};
  if (body["messages"].items().size() > 1 || changes_prompt) {
    log_warning("{}: it was trained on one user message per row, so it may answer worse with other messages or template settings",
                model.name);
  }
  const std::string_view type = body.has("response_format") ? body["response_format"]["type"].string() : "text";
  if (type == "json_schema") {
    row.client = ClientClass::of_schema(body["response_format"]["json_schema"]["schema"], task->table);
  } else if (type == "json_object" && task->table.outputs.size() > 1) {
    row.client = ClientClass::of_table(task->table);
  }
  if (type != "text" && !row.client) {
    reject_for_classifier(*task, "response_format");
    log_warning(
        "{}: the response_format has other properties, types or limits than the model's columns, so it may answer much worse",
        model.name);
    return nullptr;
  }
  return std::make_shared<const RowOutput>(std::move(row));
}

ApiRequest parse_rows_request(const JsonView& body, std::span<const ServedModel> models) {
  constexpr std::size_t kMostRows = 256;
  const ServedModel& model = find_model(models, body.string("model", ""));
  if (!model.chat || model.chat->table() == nullptr) {
    reject_parameter("model", fmt::format("{} was not trained on a table: use /v1/chat/completions", model.name));
  }
  const bool has_one = body.has("row");
  if (has_one == body.has("rows") || body.names().size() != (body.find("model") ? 2U : 1U)) {
    reject_parameter("row", R"(expected {"row": {COLUMN: VALUE}} or {"rows": [...]}, and optionally "model")");
  }
  const std::vector<JsonView> rows = has_one ? std::vector{body["row"]} : body["rows"].items();
  if (rows.empty() || rows.size() > kMostRows) {
    reject_parameter("rows", fmt::format("expected 1 to {} rows", kMostRows));
  }
  const RowOutput output{.task = model.chat->table(), .body = has_one ? RowOutput::Body::kRow : RowOutput::Body::kRows};
  ApiRequest request{.model = &model,
                     .output = {.endpoint = Endpoint::kChat,
                                .is_constrained = output.task->decoder.is_constrained(),
                                .row = std::make_shared<const RowOutput>(output),
                                .uploads = std::make_shared<Uploads>(model)}};
  for (const JsonView& row : rows) {
    add_row_sequence(request, *model.chat, row);
  }
  request.output.uploads->encode(request.sequences);
  return request;
}

Json finish_row(const RowOutput& output, const Tokenizer& tokenizer, const Completion& generated, bool is_greedy,
                std::string& content) {
  const TrainedTask& task = *output.task;
  const Completion completion = with_whole_label(task, tokenizer, generated, content);
  const ModelUse use{.has_other_inputs = !output.is_as_trained, .is_greedy = is_greedy};
  const Calibration calibration = calibration_holds(task.description.dataset, use) ? task.calibration : Calibration();
  const Confidence confidence = calibration.apply(task.decoder.confidence(tokenizer, completion, is_greedy));
  const std::string response = task.decoder.response(content, completion.reason == FinishReason::kLength);
  const auto cells = cells_of_response(task.table, response);
  if (cells && output.client) {
    content = serialize(output.client->fill(task.table, *cells, confidence.response));
  } else if (task.table.writes_lines || task.table.is_of_classifier()) {
    content = response;
  }
  const std::vector<std::string> none(task.table.outputs.size());
  Json row = {{"cells", ClientClass::of_table(task.table).fill(task.table, cells.value_or(none), 0)},
              {"confidence", confidence.response},
              {"cell_confidence", Json::object()},
              {"forced", confidence.forced},
              {"calibrated", !calibration.is_raw()},
              {"cut_off", completion.reason == FinishReason::kLength}};
  for (const FieldConfidence& field : confidence.fields) {
    row["cell_confidence"][field.name] = field.value;
  }
  return row;
}

Json describe_served_table(const ServedModel& model) {
  const TrainedTask* task = table_of_model(model);
  if (task == nullptr) {
    return {};
  }
  Json table{{"inputs", task->table.inputs}, {"outputs", task->table.output_names()}};
  if (task->takes_pictures) {
    table["pictures"] = spec_of(task->description.dataset).picture_columns;
  }
  return table;
}

}  // namespace rhea::serve
