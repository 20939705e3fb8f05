// The report's HTML, section by section. A section that no run has data for is empty.
#pragma once

#include <functional>
#include "cli/report/runs.h"

namespace rhea::cli::report {

// Returns the full document: it has no scripts and loads nothing.
std::string render_page(std::span<const Run> runs, std::size_t max_examples);
// Tells whether a file with this content was written by render_page().
bool is_report(std::string_view content);

std::string style_sheet();
std::string run_facts(const Run& run);              // of a single run: its model, last step and losses
std::string runs_table(std::span<const Run> runs);  // the same and the score, of several
std::string summaries(std::span<const Run> runs);   // each run's ending, saved verdict and main scores
std::string best_score(std::span<const Run> runs);  // of several runs
std::string warnings_section(std::span<const Run> runs);
std::string forgetting_section(std::span<const Run> runs);
std::string scores_section(std::span<const Run> runs);
std::string curves_section(std::span<const Run> runs);
std::string confusions_section(std::span<const Run> runs);
std::string fields_section(std::span<const Run> runs);  // of structured answers
std::string confidence_section(std::span<const Run> runs);
std::string settings_section(std::span<const Run> runs);
std::string examples_section(std::span<const Run> runs, std::size_t max_examples);

// Join the HTML of the runs that have any. If there are several runs, each part gets its run's name as a heading.
std::string for_each_run(std::span<const Run> runs, const std::function<std::string(const Run&)>& html_of);
std::string for_each_evaluation(std::span<const Run> runs, const std::function<std::string(const Evaluation&)>& html_of);
// Returns a list of the fields in which a structured answer differs from its reference.
std::string wrong_fields_html(const Output& output);
// Returns the expected and the predicted cells of a table's row; nothing for another example.
std::string cells_html(const Example& example, const Evaluation& evaluation);
// Returns a notice if the run's last command has not finished.
std::string ending_html(const Run& run);
// Returns what may distort the scores.
std::string caveats_html(const Evaluation& evaluation);
// Returns a row per metric, with a column per model, and then one per compared pair.
std::string score_table(const Evaluation& evaluation);
// Returns "42.0% (21/50) [29.4, 55.8]" or "1.235 ± 0.012".
std::string score_html(const Score* score);

Line score_line(const Run& run, const std::string& metric);  // over the steps of the run's evaluations
// Returns each run's training loss, held-out loss and, where it differs from that, the loss of its evaluations. Several runs
// differ by colour, and their lines by dashes.
std::vector<Line> loss_lines(std::span<const Run> runs);
// Tells whether loss_lines() has the evaluations' loss. It does not for a run that trains on another objective.
bool has_evaluation_in_loss_chart(const Run& run);
// Returns the key to a chart of loss_lines() as HTML; nothing for another chart.
std::string loss_key(const Chart& chart, std::size_t num_runs);

}  // namespace rhea::cli::report
