#include "rhea/eval/table_decoding.h"

#include "rhea/core/error.h"
#include "rhea/core/lower_case.h"
#include "rhea/core/text.h"
#include "rhea/core/utf8.h"
#include "rhea/data/table/derive_schema.h"
#include "rhea/data/table/file_columns.h"
#include "rhea/data/table/table_dataset.h"
#include "rhea/data/table/table_format.h"
#include "rhea/tokenizers/text_stream.h"
#include "rhea/train/builders/dataset.h"

#include <algorithm>
#include <cctype>

namespace rhea {
namespace {

// Returns how many bytes of the text spell the beginning of the frame. Tokenizers add and drop spaces around special tokens.
template <class Iterator>
std::size_t length_of_frame(const Iterator& text, const Iterator& text_end, Iterator frame, const Iterator& frame_end) {
  const auto is_visible = [](unsigned char c) { return std::isspace(c) == 0; };
  for (Iterator at = text;; ++at, ++frame) {
    at = std::find_if(at, text_end, is_visible);
    frame = std::find_if(frame, frame_end, is_visible);
    if (at == text_end || frame == frame_end || *at != *frame) {
      return at - text;
    }
  }
}

// The scored file may lack some of the model's labels, so it does not decide the choices.
void adopt_column_kinds(Task& task, const ScoringConfig& scoring, const TableSpec& table) {
  const OutputColumn& first = table.outputs.front();
  const ColumnRule& rule = table.rule(first.name);
  const bool goes_by_table = table.outputs.size() == 1;
  const bool has_class_numbers = rule.kind == ColumnKind::kAmount && !rule.is_declared && !first.values.empty();
  const bool is_one_label = goes_by_table && (rule.kind == ColumnKind::kLabel || has_class_numbers);
  const bool has_partial_credit = !table.outputs_of_kind(ColumnKind::kSet).empty() ||
                                  !table.outputs_of_kind(ColumnKind::kAmount).empty() ||
                                  !table.outputs_of_kind(ColumnKind::kProse).empty();
  task.constrain = task.constrain && !task.table->decoder.is_constrained();
  if ((has_partial_credit || goes_by_table) && !is_one_label && scoring.kind == "auto" && !task.constrain) {
    task.kind = TaskKind::kGeneration;
  } else if (is_one_label && scoring.kind != "generation") {
    task.kind = TaskKind::kLabels;
    for (const std::string& label : first.values) {
      task.labels.try_emplace(first.type == CellType::kBoolean ? lower_case(label) : label);
    }
  }
}

// Returns a decoded prompt without what the chat template has added. Text that it does not recognize as such stays.
std::string_view row_of_prompt(const TableTask& task, std::string_view prompt) {
  const std::string_view before = task.text_before_row;
  std::string_view after = task.text_after_row;
  prompt.remove_prefix(length_of_frame(prompt.begin(), prompt.end(), before.begin(), before.end()));
  std::size_t suffix = 0;
  for (; !after.empty(); after.remove_suffix(1)) {  // its end may belong to the response, as an empty thought does
    suffix = std::max(suffix, length_of_frame(prompt.rbegin(), prompt.rend(), after.rbegin(), after.rend()));
  }
  prompt.remove_suffix(suffix);
  return prompt;
}

// No special token sets a classifier's row off from the rows of its prompt.
void take_rows_as_questions(Task& task, const Tokenizer& tokenizer) {
  task.example = [read = std::move(task.example), table = task.table, &tokenizer](std::int64_t i, std::int64_t context) {
    Example example = read(i, context);
    const std::string prompt = to_valid_text(tokenizer.decode(example.prompt));
    example.question = trimmed(row_of_prompt(*table, prompt));
    return example;
  };
}

}  // namespace

bool is_task_of_classifier(const Task& task) {
  return task.table != nullptr && task.table->table.is_of_classifier();
}

std::string row_of_classifier_prompt(std::string_view text) {
  constexpr std::size_t kMostBytes = 600;
  std::size_t end = std::min(text.size(), kMostBytes);
  while (end < text.size() && continues_character(text[end])) {
    --end;
  }
  return fmt::format("Text: {}\nLabel:", text.substr(0, end));
}

void set_table_decoding(Task& task, const ScoringConfig& scoring, const DatasetConfig& dataset, const Tokenizer& tokenizer) {
  const std::optional<TableSpec> table = trained_table(dataset);
  if (!table || !is_table(dataset)) {
    return;
  }
  TableTask own{.table = *table, .decoder = RowDecoder::of_model(dataset)};
  if (!own.decoder.copied.empty() || table->is_of_classifier()) {
    const auto format = build_format(resolve_format(dataset), tokenizer);
    std::tie(own.text_before_row, own.text_after_row) = dynamic_cast<const TableFormat&>(*format).text_around_prompt();
  }
  task.response_schema = own.decoder.schema;
  task.table = std::make_shared<const TableTask>(std::move(own));
  if (table->is_of_classifier()) {
    take_rows_as_questions(task, tokenizer);
  }
  if (!table->rules.empty() && has_responses(task)) {
    adopt_column_kinds(task, scoring, *table);
  }
  if (scoring.max_new_tokens == 0 && has_responses(task)) {
    set_row_limits(task, task.table->decoder);
  } else {
    own_copy(task.table).decoder.closing_tokens = 0;  // labels are cut off at the limit
  }
}

void declare_column_kinds(Task& task, const ScoringConfig& scoring, const DatasetConfig& dataset) {
  if (!is_table(dataset) || !has_responses(task)) {
    fail_usage("dataset.output_kinds would have no effect: it needs a table model, or dataset.inputs and dataset.outputs");
  }
  const TableSpec scored = derive_table_spec(dataset);
  TableTask& own = own_copy(task.table, {.table = scored, .decoder = {}});
  const std::vector<std::string> in_file = with_file_columns(own.table, dataset).output_names();
  for (std::size_t i = 0; i < in_file.size(); ++i) {
    const ColumnRule& declared = scored.rule(in_file[i]);
    if (!declared.is_declared) {
      continue;
    }
    OutputColumn& column = own.table.outputs[i];
    ColumnRule& rule = own.table.rules[column.name];
    if (rule.kind != declared.kind) {  // else the training rows have shown its separator or its median
      rule = declared;
      column.values = scored.find_output(in_file[i])->values;
    }
    rule.is_declared = true;
  }
  adopt_column_kinds(task, scoring, own.table);
}

void set_row_limits(Task& task, const RowDecoder& decoder, std::optional<std::int64_t> otherwise) {
  task.example = [of_file = std::move(task.example), decoder, otherwise](std::int64_t i, std::int64_t context) {
    Example example = of_file(i, context);
    const TokenLimit limit{.tokens = otherwise.value_or(example.max_new_tokens + decoder.label_tokens)};
    example.max_new_tokens = decoder.max_new_tokens(std::ssize(example.prompt), limit);
    return example;
  };
}

Task without_constraints(Task task) {
  own_copy(task.table).decoder.copied.clear();
  task.response_schema.clear();
  return task;
}

RowPrompt row_prompt(const Task& task, const Example& example, const Tokenizer& tokenizer) {
  RowPrompt prompt{.tokens = example.prompt, .text = tokenizer.decode(example.prompt)};
  if (const TableTask* table = task.table.get()) {
    prompt.row = row_of_prompt(*table, prompt.text);
    prompt.template_text = table->text_after_row;
  }
  return prompt;
}

}  // namespace rhea
