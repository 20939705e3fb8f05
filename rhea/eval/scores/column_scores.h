// Scores the cells of a table. Their metrics are called COLUMN.NAME:
//
//   exact_match         of every kind: the cell is the same, or is empty in both
//   token_f1            of prose, over the rows in which the reference or the response has any
//   abs_error           of an amount, over the rows that have one. A response without a number of that unit counts as 0
//   constant_error      the same for always answering the median of the training rows
//   precision, recall   of a set, over the labels of all rows
//
// A guessed kind adds its metrics. Only a declared one changes what counts as right.
#pragma once

#include "rhea/config/spec/table_spec.h"
#include "rhea/eval/scores/statistics.h"

namespace rhea {

inline constexpr const char* kLiteralMatch = ".exact_match";

// Tells whether a column that is declared to be of this kind accepts cells that differ from the reference.
bool can_forgive(ColumnKind kind);

// Returns the declarations that forgive, as COLUMN=KIND. Two scores mean the same only if these are equal.
std::string forgiving_kinds(const TableSpec& table);

bool is_all_declared_prose(const TableSpec& table);

// Returns a response in the form in which equal answers are equal. Of the declared columns, sets are sorted, amounts spelled
// alike, and prose is left out.
std::string comparable_row(const TableSpec& table, const std::string& response);

// Tells whether two cells have the same text, or the same JSON value in a column of that type.
bool is_same_cell(const OutputColumn& column, const std::string& a, const std::string& b);

// Returns more for a cell that is nearer to the expected one.
double closeness(const ColumnRule& rule, std::string_view expected, std::string_view cell);

void add_column_scores(const TableSpec& table, Outcome& outcome);

// Tells whether the response has digits where an amount belongs, but counts as 0 because of other text or another unit.
bool has_unreadable_amount(const TableSpec& table, const Outcome& outcome);

// Tells whether add_column_scores() writes a score of this name.
bool is_column_score(std::string_view name);

std::vector<Metric> column_metrics(std::span<const Outcome> outcomes);

// Returns what the row adds to the denominator of a column's metric, and 1 for any other metric.
double column_metric_weight(std::string_view metric, const Outcome& outcome);

// Returns the metrics by which the columns are judged, in their order.
std::vector<std::string> judging_column_metrics(const TableSpec& table);

// Returns the metric that replaces the row's match as the headline, because all columns are declared amounts or prose; else
// nothing.
std::string leading_column_metric(const TableSpec& table);

}  // namespace rhea
