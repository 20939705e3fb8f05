// Scores the cells of a table by their kinds. Their metrics are called COLUMN.NAME:
//
//   token_f1            of prose, over the rows in which the reference or the response has any
//   abs_error           of an amount, over the rows that have one. A response without a number of that unit counts as 0
//   constant_error      the same for always answering the median of the training rows
//   precision, recall   of a set, over the labels of all rows
#pragma once

#include "rhea/config/spec/table_spec.h"
#include "rhea/eval/scores/statistics.h"

namespace rhea {

// Returns a response in the form in which equal answers are equal: sets are sorted, amounts spelled alike, and prose is left out.
std::string comparable_row(const TableSpec& table, const std::string& response);

void add_column_scores(const TableSpec& table, Outcome& outcome);

// Tells whether add_column_scores() writes a score of this name.
bool is_column_score(std::string_view name);

std::vector<Metric> column_metrics(std::span<const Outcome> outcomes);

// Tells whether a row's match is too strict for the headline, because it has only amounts and prose.
bool leads_with_column_metric(const TableSpec& table);

}  // namespace rhea
