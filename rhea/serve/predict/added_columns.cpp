#include "rhea/serve/predict/added_columns.h"

#include "rhea/chat/prompt_settings.h"
#include "rhea/core/model_address.h"
#include "rhea/data/readers/field_names.h"
#include "rhea/data/table/predicted_sheet.h"
#include "rhea/data/table/table_example.h"
#include "rhea/eval/confidence/confidence.h"
#include "rhea/pretrained/recorded_prompt.h"
#include "rhea/serve/predict/prompt_reader.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <cmath>

namespace rhea {
namespace {

std::string probability_cell(double probability) {
  constexpr double kSteps = 1e4;
  return fmt::format("{}", std::round(probability * kSteps) / kSteps);
}

// Numbers are not enforced, so a cell may lack its column's type.
std::string note_on_types(const TableSpec& schema, const std::vector<std::string>& cells) {
  for (std::size_t i = 0; i < cells.size(); ++i) {
    const OutputColumn& column = schema.outputs[i];
    if (column.type != CellType::kText && !cells[i].empty() && cell_json(column.type, cells[i]).starts_with('"')) {
      return fmt::format("{} has a different type from training", column.name);
    }
  }
  return {};
}

std::string prediction_note(const Prediction& prediction, const std::string& about_outputs) {
  if (!prediction.problem.empty()) {
    return "no response: " + prediction.problem;
  }
  if (about_outputs.empty() && prediction.confidence != nullptr && !prediction.confidence->forced.empty()) {
    return fmt::format("forced by a constraint: {}", fmt::join(prediction.confidence->forced, ", "));
  }
  return about_outputs;
}

bool has_row_without_tools(const PromptRows& rows) {
  bool is_found = false;
  rows.for_each_batch(/*first=*/0, /*size=*/1, [&is_found](const std::vector<PromptRow>& batch) {
    is_found = batch.front().defect.empty() && !batch.front().tools.is_list_or_tuple();
    return !is_found;
  });
  return is_found;
}

}  // namespace

AddedColumns::AddedColumns(const PredictConfig& config, const PromptRows& rows) : rows_(&rows) {
  const TrainedTask& task = rows.reader().task();
  const bool may_have_other_fields = !config.schema.empty() && task.table.outputs.size() > 1;
  has_response_ = !rows.reader().fills_table() || may_have_other_fields || config.column != PredictConfig().column;
  has_outputs_ = rows.reader().fills_table() && (!has_response_ || task.table.outputs.size() > 1);
  if (has_response_ && is_taken(config.column)) {
    fail_usage("the rows have a column {:?} already. Name another, as in predict.column=prediction", config.column);
  }
  if (has_response_) {
    add(config.column, CellType::kText);
  }
  if (has_outputs_) {
    add_outputs();
  }
  if (task.has_confidence) {
    add("confidence", CellType::kNumber);
    if (task.calibration.is_raw()) {
      add("confidence_kind", CellType::kText);
    }
    for (const std::string& field : task.decoder.fields) {
      add(field + "_confidence", CellType::kNumber);
    }
  }
  add("prediction_note", CellType::kText);
  if (!task.is_table() && !is_model_address(config.model)) {
    add_columns_of_drafts();
  }
}

void AddedColumns::add_columns_of_drafts() {
  const Pretrained& source = rows_->reader().task().source;
  has_reasoning_ = source.thinking != kThinkingOff && has_thinking_template(source.tokenizer);
  const std::string reasoning = reasoning_column_beside(names_.back());
  if (is_taken(reasoning)) {
    fail_usage("the rows still have {:?} of an earlier prediction, which would train with the new responses. Delete that column",
               reasoning);
  }
  if (has_reasoning_) {
    add(reasoning, CellType::kText);
  }
  has_tools_ = !source.tools.empty() && (!is_taken("tools") || has_row_without_tools(*rows_));
  if (has_tools_) {
    add("tools", CellType::kJson);
  }
}

bool AddedColumns::is_taken(const std::string& name) const {
  const auto has_it = [&name](const std::vector<std::string>& names) {
    return std::ranges::count(names, canonical_field_name(name), canonical_field_name) > 0;
  };
  return has_it(rows_->columns()) || has_it(rows_->hidden_columns_) || has_it(names_);
}

void AddedColumns::add(std::string name, CellType type) {
  while (is_taken(name)) {
    name.insert(0, kPredictedPrefix);
  }
  names_.push_back(std::move(name));
  types_.push_back(type);
}

// All get the prefix or none, so that no prediction passes for one of the user's labels.
void AddedColumns::add_outputs() {
  const std::vector<OutputColumn>& outputs = rows_->reader().task().table.outputs;
  const bool has_labels = std::ranges::any_of(outputs, [this](const OutputColumn& column) { return is_taken(column.name); });
  for (const OutputColumn& column : outputs) {
    add((has_labels ? kPredictedPrefix : "") + column.name, column.type);
  }
}

std::vector<std::optional<std::string>> AddedColumns::cells(const Prediction& prediction) const {
  const TrainedTask& task = rows_->reader().task();
  std::vector<std::optional<std::string>> row;
  const auto append = [&row](const std::string& text) { row.push_back(text.empty() ? std::nullopt : std::optional(text)); };
  if (has_response_) {
    row.push_back(prediction.problem.empty() ? std::optional(prediction.response) : std::nullopt);
  }
  std::string about_outputs;
  if (has_outputs_) {
    const auto outputs = cells_of_response(task.table, prediction.response);
    about_outputs = outputs ? note_on_types(task.table, *outputs) : "not a JSON object: " + prediction.response;
    std::ranges::for_each(outputs.value_or(std::vector<std::string>(task.table.outputs.size())), append);
  }
  const Confidence* confidence = prediction.confidence.get();
  if (task.has_confidence && confidence != nullptr) {
    append(probability_cell(confidence->response));
    if (task.calibration.is_raw()) {
      append("raw");
    }
    for (const FieldConfidence& field : confidence->fields) {
      append(probability_cell(field.value));
    }
  }
  row.resize(names_.size() - 1 - (has_reasoning_ ? 1 : 0) - (has_tools_ ? 1 : 0));
  if (about_outputs.empty() && !has_reasoning_ && !prediction.reasoning.empty()) {
    about_outputs = "its reasoning is left out";
  }
  if (prediction.is_cut_off && prediction.problem.empty()) {
    append(cut_off_note(has_response_ ? names_.front() : "response"));
  } else {
    append(prediction_note(prediction, about_outputs));
  }
  if (has_reasoning_) {
    append(prediction.reasoning);
  }
  if (has_tools_) {
    append(prediction.default_tools);
  }
  return row;
}

}  // namespace rhea
