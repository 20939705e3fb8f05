#include "rhea/eval/constraints/forbidden_answers.h"

#include "rhea/core/log.h"
#include "rhea/core/printable.h"
#include "rhea/core/stop_signal.h"
#include "rhea/core/text.h"
#include "rhea/data/table/table_example.h"
#include "rhea/data/table/table_records.h"
#include "rhea/eval/table_lines.h"
#include "rhea/inference/grammar/copy_scanner.h"
#include "rhea/train/builders/dataset.h"

#include <algorithm>

namespace rhea {
namespace {

constexpr std::size_t kShownAnswerBytes = 80;

TableConstraint constraint_of_schema(const OutputColumn& column, const ColumnRule& rule) {
  if (!rule.labels.empty()) {
    return TableConstraint::kSet;
  }
  return column.values.empty() || column.type == CellType::kBoolean ? TableConstraint::kLayout : TableConstraint::kLabels;
}

// Returns a table in which a column is tried alone, under a key that no tokenizer changes.
TableSpec table_of_column(const TableSpec& table, OutputColumn column) {
  TableSpec alone;
  alone.writes_lines = table.writes_lines;
  alone.rules["a"] = table.rule(column.name);
  if (std::ranges::count(table.copied, column.name) > 0) {
    alone.copied = {"a"};
  }
  column.name = "a";
  alone.outputs.push_back(std::move(column));
  if (table.outputs.size() > 1) {
    alone.outputs.push_back({.name = "b"});  // which keeps the form of the response
  }
  return alone;
}

void spell_as_tokenized(std::vector<std::string>& labels, const AnswerChecker& checker) {
  std::set<std::string> spelled;
  for (const std::string& label : labels) {
    spelled.insert(checker.as_tokenized(label));
  }
  labels.assign(spelled.begin(), spelled.end());
}

bool is_guessed_constraint(const TableSpec& table, const ForbiddenAnswers& found) {
  return found.constraint == TableConstraint::kRequired ||
         (found.constraint != TableConstraint::kLayout && !table.rule(found.column).is_declared);
}

// A set or an amount keeps its kind, for the scores that this adds.
void drop_constraint(TableSpec& table, const ForbiddenAnswers& found) {
  OutputColumn& column = *std::ranges::find(table.outputs, found.column, &OutputColumn::name);
  if (found.constraint == TableConstraint::kRequired) {
    column.may_be_empty = true;
    return;
  }
  column.values.clear();
  std::erase(table.copied, column.name);
  if (table.rules.contains(column.name)) {
    ColumnRule& rule = table.rules.at(column.name);
    rule.labels.clear();
    if (rule.kind == ColumnKind::kLabel || rule.kind == ColumnKind::kCopy) {
      rule.kind = ColumnKind::kExact;
    }
  }
}

std::string_view describe_constraint(TableConstraint constraint) {
  switch (constraint) {
    case TableConstraint::kLabels: return "it holds one of the known labels";
    case TableConstraint::kSet: return "it holds a set of the known labels";
    case TableConstraint::kCopy: return "it is copied from the input";
    case TableConstraint::kRequired: return "it is never empty";
    default: return "its tokens spell the table's keys and types";
  }
}

}  // namespace

AnswerChecker::AnswerChecker(const Tokenizer& tokenizer)
    : tokenizer_(&tokenizer),
      end_token_(tokenizer.eos_id().value_or(tokenizer.vocab_size() - 1)),
      compiler_(tokenizer, {end_token_}) {}

std::string AnswerChecker::as_tokenized(const std::string& text) const {
  const std::vector<std::int32_t> tokens = tokenizer_->encode(text);
  if (std::ranges::count(tokens, tokenizer_->unknown_id().value_or(-1)) > 0) {
    return text;
  }
  return std::string(trimmed(tokenizer_->decode(tokens)));
}

bool AnswerChecker::accepts(const std::string& schema, const std::string& response) {
  const auto [entry, is_new] = grammars_.try_emplace(schema);
  if (is_new && !schema.empty()) {
    try {
      entry->second = compiler_.compile({.json_schema = schema});
    } catch (const UsageError& error) {  // training itself needs no grammar
      log_warning("not checked: whether the model can write the table's answers, because {}", error.what());
    }
  }
  return entry->second == nullptr || follows(*entry->second, response);
}

bool AnswerChecker::follows(const Grammar& grammar, const std::string& response) const {
  const auto state = grammar.start();
  const auto accept = [&state](std::int32_t token) { return state->accept(token); };
  return std::ranges::all_of(tokenizer_->encode(response), accept) && accept(end_token_);
}

AnswerChecker::Form::Form(TableSpec spec)
    : table(std::move(spec)),
      schema(table_spec_response_schema(table)),
      shape(std::make_shared<const LinesShape>(lines_shape_of(table))) {}

bool AnswerChecker::accepts_row(const Form& form, const std::string& prompt, std::span<const std::string> cells) {
  const TableSpec& table = form.table;
  const std::string response = written_response(table, prompt, cells);
  if (table.writes_lines) {
    return follows(*compiler_.compile_lines(form.shape, {}, table.copied, prompt), response);
  }
  const auto is_copy = [&](const std::string& column) {
    const CopySource source(as_tokenized(prompt), std::span(&column, table.outputs.size() > 1 ? 1 : 0), {});
    CopyScanner scanner(source);
    return scanner.append(as_tokenized(response)) && scanner.may_end();
  };
  return accepts(form.schema, response) && std::ranges::all_of(table.copied, is_copy);
}

std::vector<ForbiddenAnswers> AnswerChecker::check_row(const Form& form, const TableExample& row) {
  if (accepts_row(form, row.prompt, row.cells)) {
    return {};
  }
  const TableSpec& table = form.table;
  std::vector<ForbiddenAnswers> found;
  for (std::size_t i = 0; i < table.outputs.size(); ++i) {
    const OutputColumn& column = table.outputs[i];
    const std::string& cell = row.cells[i];
    const Form alone(table_of_column(table, column));
    if (cell.empty() ? !column.may_be_empty : !accepts_row(alone, row.prompt, std::span(&cell, 1))) {
      const TableConstraint of_value =
          alone.table.copied.empty() ? constraint_of_schema(column, table.rule(column.name)) : TableConstraint::kCopy;
      found.push_back({.column = column.name,
                       .constraint = cell.empty() ? TableConstraint::kRequired : of_value,
                       .first_cell = shortened(cell, kShownAnswerBytes)});
    }
  }
  if (found.empty()) {
    found.push_back({.column = "", .first_cell = shortened(written_response(table, row.prompt, row.cells), kShownAnswerBytes)});
  }
  return found;
}

std::vector<ForbiddenAnswers> AnswerChecker::find_forbidden(const TableSpec& table, const VisitRows& rows) {
  const Form form(table);
  std::map<std::pair<std::string, TableConstraint>, ForbiddenAnswers> by_cause;
  std::int64_t all_rows = 0;
  rows([&](const TableExample& row, const std::string& place) {
    throw_if_stop_requested();
    ++all_rows;
    for (ForbiddenAnswers& own : check_row(form, row)) {
      own.first_place = place;
      ++by_cause.try_emplace({own.column, own.constraint}, own).first->second.rows;
    }
  });
  std::vector<ForbiddenAnswers> found;
  for (const auto& [cause, answers] : by_cause) {
    found.emplace_back(answers).all_rows = all_rows;
  }
  return found;
}

void warn_of_forbidden(std::span<const ForbiddenAnswers> found, std::string_view rows) {
  for (const ForbiddenAnswers& each : found) {
    log_warning("{}: {} has values that the model cannot write, such as {:?}, in {} of {} {}. Decoding requires that {}",
                each.first_place, each.column.empty() ? "the response" : fmt::format("the column {:?}", each.column),
                each.first_cell, with_thousands(each.rows), with_thousands(each.all_rows), rows,
                describe_constraint(each.constraint));
  }
}

TableSpec as_decoded(TableSpec table, const DatasetConfig& dataset) {
  if (!dataset.constrain_copies) {
    table.copied.clear();
  }
  return table;
}

VisitRows rows_of_table(const std::shared_ptr<const TableRecords>& records, const TableFormat& format,
                        const std::function<bool(const JsonView&)>& is_wanted) {
  return [records, &format, is_wanted](const RowVisitor& visit) {
    records->visit([&](const JsonView& record) {
      const TableExample row = format.read(record);
      if (format.defect_of(row).empty() && (!is_wanted || is_wanted(record))) {
        visit(row, record.file());
      }
      return true;
    });
  };
}

void warn_of_forbidden_rows(const DatasetConfig& dataset, const TableSpec& table, const Tokenizer& tokenizer) {
  const auto format = build_format(resolve_format(dataset), tokenizer);
  const VisitRows rows = rows_of_table(table_records(dataset), dynamic_cast<const TableFormat&>(*format));
  warn_of_forbidden(AnswerChecker(tokenizer).find_forbidden(as_decoded(table, dataset), rows), "rows");
}

void fit_constraints(TableSpec& table, const VisitRows& training, AnswerChecker& checker) {
  for (OutputColumn& column : table.outputs) {
    if (column.type == CellType::kText) {
      spell_as_tokenized(column.values, checker);
    }
  }
  for (auto& [name, rule] : table.rules) {
    spell_as_tokenized(rule.labels, checker);
  }
  std::vector<ForbiddenAnswers> kept;
  for (const ForbiddenAnswers& found : checker.find_forbidden(table, training)) {
    if (!is_guessed_constraint(table, found)) {
      kept.push_back(found);
      continue;
    }
    drop_constraint(table, found);
    log_info("column {:?}: dropped the guess that {}, which would forbid {} of {} training answers, such as {:?} ({})",
             found.column, describe_constraint(found.constraint), with_thousands(found.rows), with_thousands(found.all_rows),
             found.first_cell, found.first_place);
  }
  warn_of_forbidden(kept, "training rows");
}

}  // namespace rhea
