// Results as text for a terminal.
#include "rhea/chat/terminal_text.h"
#include "rhea/core/printable.h"
#include "rhea/core/progress_bar.h"
#include "rhea/eval/confidence/coverage.h"
#include "rhea/eval/matching/reference.h"
#include "rhea/eval/scores/column_scores.h"
#include "rhea/eval/scores/metric_text.h"
#include "rhea/eval/scores/response_checks.h"
#include "rhea/eval/scores/result_details.h"
#include "rhea/eval/scores/results.h"
#include "rhea/eval/scores/structured_scores.h"
#include "rhea/eval/table_decoding.h"
#include "rhea/eval/verdict/baseline_checks.h"
#include "rhea/eval/verdict/scoreboard.h"
#include "rhea/tokenizers/text/unicode.h"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>

namespace rhea {
namespace {

using TextRows = std::vector<std::vector<std::string>>;

std::string aligned(const TextRows& rows) {
  std::vector<std::size_t> widths;
  for (const auto& row : rows) {
    widths.resize(row.size());
    std::ranges::transform(row, widths, widths.begin(),
                           [](const std::string& cell, std::size_t width) { return std::max(width, count_characters(cell)); });
  }
  std::string text;
  for (const auto& row : rows) {
    for (std::size_t column = 0; column < row.size(); ++column) {
      const std::size_t padding = column + 1 < row.size() ? widths[column] - count_characters(row[column]) + 1 : 0;
      text += "  " + row[column] + std::string(padding, ' ');
    }
    text += '\n';
  }
  return text;
}

// Continues a table that is too wide in further blocks, each with the first column.
std::string aligned_in_blocks(const TextRows& rows) {
  const int width = isatty(STDOUT_FILENO) != 0 ? std::min(terminal_width(STDOUT_FILENO), kLineWidth) : kLineWidth;
  std::string text;
  TextRows block(rows.size());
  const auto with_column = [&rows](TextRows table, std::size_t column) {
    for (std::size_t i = 0; i < rows.size(); ++i) {
      table[i].push_back(rows[i][column]);
    }
    return table;
  };
  for (std::size_t column = 0; column < rows.front().size(); ++column) {
    if (block.front().size() > 1 && widest_line(aligned(with_column(block, column))) > width) {
      text += aligned(block) + "\n";
      block = with_column(TextRows(rows.size()), 0);
    }
    block = with_column(std::move(block), column);
  }
  return text + aligned(block);
}

// Intervals go below their values, which keeps the table narrow.
void add_model_rows(const ModelResults& model, std::span<const std::size_t> metrics, TextRows& rows) {
  std::vector<std::string> values = {model.name};
  std::vector<std::string> intervals = {""};
  for (const std::size_t i : metrics) {
    const Metric& metric = model.metrics.at(i);
    const bool has_interval = metric.interval().has_value();
    values.push_back(has_interval ? value_text(metric) : metric_text(metric));
    intervals.push_back(has_interval ? uncertainty_text(metric) : "");
  }
  rows.push_back(values);
  if (std::ranges::count(intervals, "") < std::ssize(intervals)) {
    rows.push_back(intervals);
  }
}

std::string score_lines(const std::vector<ModelResults>& models) {
  TextRows rows = {{"model"}};
  std::vector<std::size_t> shown;
  for (std::size_t i = 0; i < models.at(0).metrics.size(); ++i) {
    if (const Metric& metric = models.front().metrics[i]; !metric.name.ends_with(kLiteralMatch)) {
      rows.front().push_back(metric.name);
      shown.push_back(i);
    }
  }
  for (const ModelResults& model : models) {
    add_model_rows(model, shown, rows);
  }
  return aligned_in_blocks(rows);
}

std::string literal_match_lines(const TableSpec& table, const std::vector<ModelResults>& models) {
  TextRows rows = {{"column"}};
  std::ranges::transform(models, std::back_inserter(rows.front()), &ModelResults::name);
  for (const OutputColumn& column : table.outputs) {
    std::vector<std::string>& row = rows.emplace_back(1, elide_middle(column.name, 40));
    for (const ModelResults& model : models) {
      const Metric* match = find_metric(model.metrics, column.name + kLiteralMatch);
      if (match == nullptr) {
        return {};
      }
      row.push_back(value_text(*match));
    }
  }
  return "\nliteral match of each column:\n" + aligned_in_blocks(rows);
}

std::vector<std::string> style_row(const std::string& name, const ResponseStyle& style) {
  return {name, fmt::format("{:.1f}", style.words.value), number_text(style.repetition), number_text(style.cut_off)};
}

// Has the strongest form of each.
std::string baseline_lines(const Scoreboard& board) {
  std::vector<BaselineCheck> checks = check_baselines(board, board.judged_model(), /*has_gain=*/false);
  std::ranges::stable_sort(checks, {}, &BaselineCheck::margin);
  TextRows rows;
  for (const BaselineCheck& check : checks) {
    const std::vector<std::string> row = {std::string(check.name()), check.own->name, metric_text(check.metric)};
    if (std::ranges::none_of(rows, [&row](const auto& earlier) { return earlier[0] == row[0] && earlier[1] == row[1]; })) {
      rows.push_back(row);
    }
  }
  return rows.empty() ? "" : "baselines:\n" + aligned(rows);
}

// Says where a reference may not be read as it was meant.
std::string reference_lines(const ModelResults& model, bool has_literal_references) {
  std::vector<std::string> references;
  std::ranges::transform(model.outcomes, std::back_inserter(references), &Outcome::reference);
  std::string text;
  const auto is_list = [](const std::string& reference) { return !listed_answers(reference).empty(); };
  if (const auto lists = std::ranges::count_if(references, is_list); lists > 0 && !has_literal_references) {
    text += fmt::format("{} of {} references are lists: any of their strings counts as correct\n", lists, references.size());
  }
  if (std::ranges::count(model.metrics, "number_match", &Metric::name) == 0) {
    return text;
  }
  if (const std::optional<ReferenceProblem> problem = find_ambiguous_number(references)) {
    text += fmt::format("number_match may be wrong: example {} has the answer {:?}, but {}\n",
                        model.outcomes[problem->index].index + 1, elide_middle(references[problem->index], 40), problem->text);
  }
  return text;
}

std::string cut_off_line(const ModelResults& model) {
  const auto count = std::ranges::count_if(model.outcomes, &Outcome::is_cut_off);
  if (count == 0) {
    return {};
  }
  return fmt::format("{}: {} of {} responses were cut off at the length limit (eval.max_new_tokens) and scored as they are\n",
                     model.name, count, model.outcomes.size());
}

std::string confusion_lines(const ModelResults& model) {
  TextRows rows = {{"count", "expected", "predicted"}};
  for (const Confusion& confusion : commonest_confusions(model.outcomes, 5)) {
    rows.push_back({std::to_string(confusion.count), confusion.expected, confusion.predicted});
  }
  return rows.size() == 1 ? "" : fmt::format("\ncommonest confusions of {}:\n{}", model.name, aligned(rows));
}

std::string field_lines(const ModelResults& model) {
  constexpr std::size_t kMostRows = 6;
  const auto ratio = [](std::int64_t part, std::int64_t whole) {
    return whole == 0 ? "-" : fmt::format("{:.1f} % ({}/{})", percent(part, whole), part, whole);
  };
  TextRows rows = {{"field", "precision", "recall"}};
  for (const FieldCounts& field : counts_by_field(model.outcomes)) {
    if (rows.size() < kMostRows && field.correct < std::max(field.expected, field.predicted)) {
      rows.push_back({elide_middle(field.name, 40), ratio(field.correct, field.predicted), ratio(field.correct, field.expected)});
    }
  }
  return rows.size() == 1 ? "" : fmt::format("\nfields with the most errors of {}:\n{}", model.name, aligned(rows));
}

std::string coverage_lines(const ModelResults& model, const ReportedConfidence& reported, std::span<const std::int64_t> inputs) {
  constexpr std::int64_t kFewestExamples = 10;
  const std::int64_t examples = std::ssize(model.outcomes);
  if (examples < kFewestExamples) {
    return {};
  }
  const std::int64_t wrong = std::ranges::count(model.outcomes, false, &Outcome::correct);
  TextRows rows;
  for (const Coverage& row : accuracy_by_coverage(model.outcomes, reported.as_predicted, inputs)) {
    rows.push_back({row.threshold > 0 ? fmt::format("above {}:", row.threshold) : "any:",
                    fmt::format("{:3.0f} % of the rows", percent(row.count, examples)),
                    fmt::format("{:5.1f} % right {}", percent(row.correct, row.count),
                                uncertainty_text(row.interval, 0, /*is_fraction=*/true))});
    if (wrong == 0 || wrong == examples) {
      break;  // every threshold has the same accuracy
    }
    rows.back().push_back(fmt::format("{:3.0f} % of the wrong rows pass", percent(row.count - row.correct, wrong)));
  }
  const std::string warning = separation_warning(model.outcomes, reported.as_predicted, inputs);
  return fmt::format("\nconfidence of {} ({}):\n{}{}", model.name, reported.calibration.text(), aligned(rows),
                     warning.empty() ? "" : warning + "\n");
}

std::string comparison_lines(const Scoreboard& board, std::size_t model) {
  TextRows rows;
  for (std::size_t i = 0; i < board.models.front().metrics.size(); ++i) {
    const Metric& metric = board.models.front().metrics[i];
    if (metric.name.ends_with(".constant_error") || metric.name.ends_with(kLiteralMatch)) {
      continue;
    }
    if (!is_comparable(metric.name, board.models.front(), board.models[model])) {
      rows.push_back({metric.name, "", "not comparable: the tokens differ"});
      continue;
    }
    const MetricChange change = board.change(0, model, i);
    const std::string_view trend = metric.deviations.size() == 1 ? "one example: no test" : name_of(change.trend);
    rows.push_back({metric.name, difference_text(metric, change.difference), std::string(trend)});
  }
  return fmt::format("\n{} minus {}, paired:\n{}", board.models[model].name, board.models.front().name, aligned(rows));
}

std::string style_lines(const Scoreboard& board) {
  if (std::ranges::count(board.checks, nullptr) > 0) {
    return {};
  }
  TextRows rows = {{"responses of", "words", "repetition", "cut off"}};
  for (std::size_t model = 0; model < board.models.size(); ++model) {
    rows.push_back(style_row(board.models[model].name, board.checks[model]->style));
  }
  if (const ResponseStyle& references = board.checks.front()->style_of_references; references.words.value > 0) {
    rows.push_back(style_row("the data", references));
  }
  return "\n" + aligned(rows);
}

std::string error_lines(const Scoreboard& board) {
  std::string text;
  for (const ModelResults& model : board.models.last(board.details.are_rivals ? board.models.size() : 1)) {
    const std::string fields = field_lines(model);
    text += board.kind == TaskKind::kLabels && fields.empty() ? confusion_lines(model) : fields;
  }
  const std::size_t chosen = board.judged_model();
  if (board.details.confidence.contains(chosen)) {
    text += coverage_lines(board.models[chosen], board.details.confidence.at(chosen), board.inputs);
  }
  return text;
}

}  // namespace

std::string Results::table() const {
  const Scoreboard board = scoreboard();
  std::string comparisons;
  for (std::size_t i = 1; i < models_.size(); ++i) {
    comparisons += comparison_lines(board, i);
  }
  if (table_ != nullptr) {
    comparisons += literal_match_lines(table_->table, models_);
  }
  std::string caveats;
  for (const ModelResults& model : models_) {
    caveats += cut_off_line(model);
  }
  if (kind_ == TaskKind::kGeneration || kind_ == TaskKind::kLabels) {
    caveats += reference_lines(models_.front(), has_literal_references_);
  }
  if (!inputs_.empty()) {
    caveats += fmt::format("the examples have only {} distinct inputs or chats, which the intervals and tests count\n",
                           std::ranges::max(inputs_) + 1);
  }
  for (const std::string& caveat : details().caveats) {
    caveats += caveat + "\n";
  }
  const std::string best = details_ != nullptr ? fmt::format("\nVerdict: {}.\n", verdict()) : "";
  const std::int64_t examples = std::ssize(models_.front().outcomes);
  return terminal_text(fmt::format("\n{}: {} example{}, scored as {} ([95 % interval], ± one standard error)\n{}{}{}{}{}",
                                   dataset_, with_thousands(examples), examples == 1 ? "" : "s", name_of(kind_),
                                   score_lines(models_) + baseline_lines(board) + style_lines(board), comparisons,
                                   error_lines(board), caveats.empty() ? "" : "\n", caveats + best));
}

}  // namespace rhea
