// `rhea plot RUN...`: the curves of runs, in the terminal and as an SVG file.
#pragma once

#include "rhea/metrics/chart.h"

#include <cstddef>
#include <filesystem>
#include <map>
#include <span>
#include <string>
#include <vector>

namespace rhea {

// Loss, validation loss, bits per byte, learning rate and tokens per second of the runs (folders or metrics.jsonl files), one
// below the other; charts that no run has points for are left out. Throws UsageError naming the run that cannot be read.
std::string plot_runs(std::span<const std::filesystem::path> runs, const TerminalPlotOptions& options);

// The same as a picture, written to `svg`. Throws Error when it cannot be written.
void plot_runs_to_svg(std::span<const std::filesystem::path> runs, const std::filesystem::path& svg);

// The loss and, if there is one, the validation loss of one run in one small chart (60 by 12): shown at the end of a run.
std::string terminal_loss_plot(const std::filesystem::path& metrics_jsonl, bool colour);

// A run's metrics.jsonl. x is the step; steps whose value is null (not finite, not known) have no point.
struct RunHistory {
  std::string name;  // the folder's or file's, for legends
  std::vector<Point> loss, validation_loss, lr, tokens_per_second;
  std::size_t broken_lines = 0;
  std::map<std::string, std::vector<Point>> named = {};  // the metrics of the recipe's Objective in training
  std::vector<Point> grad_norm = {};
  std::vector<Point> peak_loss = {};  // of the steps that were not logged; x is the step of each
  std::map<std::string, std::vector<Point>> loss_by_dataset = {};
};

// `run` is a run's folder or its metrics.jsonl. Skips broken lines with a warning that names file and line, but a torn last line,
// which a running program leaves, without one. Throws UsageError when there is no such file or no line of it has metrics.
RunHistory read_run_history(const std::filesystem::path& run);

// The four charts, then one for each of several validation datasets, with one line a run. Charts without points stay in.
std::vector<Chart> run_charts(std::span<const RunHistory> runs);

}  // namespace rhea
