#include "rhea/eval/constraints/fit_constraints.h"

#include "rhea/core/log.h"
#include "rhea/core/printable.h"

#include <algorithm>

namespace rhea {
namespace {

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

}  // namespace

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
