// Training and held-out loss in one chart.
#pragma once

#include "cli/report/runs.h"

namespace rhea::cli::report {

// Returns each run's training loss, held-out loss and, where it differs from that, the loss of its evaluations. Several runs
// differ by colour, and their lines by dashes.
std::vector<Line> loss_lines(std::span<const Run> runs);

// Tells whether loss_lines() has the evaluations' loss. It does not for a run that trains on another objective.
bool has_evaluation_in_loss_chart(const Run& run);

// Returns the key to a chart of loss_lines() as HTML; nothing for another chart.
std::string loss_key(const Chart& chart, std::size_t num_runs);

}  // namespace rhea::cli::report
