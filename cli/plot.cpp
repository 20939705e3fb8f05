#include "rhea/metrics/plot.h"

#include "cli/commands.h"
#include "cli/report/runs.h"
#include "rhea/core/error.h"
#include "rhea/core/log.h"
#include "rhea/core/progress_bar.h"

#include <unistd.h>

#include <algorithm>
#include <filesystem>

namespace rhea::cli {
namespace {

constexpr std::string_view kPlotUsage =
    "usage: rhea plot RUN... [--svg FILE]\n\n"
    "Plots the loss, validation loss, learning rate and tokens per second of one or more runs. RUN is a run's folder or its\n"
    "metrics.jsonl. The plots appear in the terminal; with --svg they are written to an SVG file.\n\n"
    "  rhea plot outputs/first outputs/second --svg loss.svg\n";

std::vector<std::filesystem::path> runs_named(const Arguments& arguments) {
  std::vector<std::filesystem::path> runs;
  for (const std::string& argument : arguments) {
    const std::vector<std::filesystem::path> replicas = report::replica_folders(argument);
    runs.insert(runs.end(), replicas.begin(), replicas.end());
    if (replicas.empty()) {
      runs.emplace_back(argument);
    }
  }
  return runs;
}

int plot(Arguments& arguments) {
  const std::string svg = take_option(arguments, "--svg");
  refuse_unknown_options(arguments, std::vector<std::string>{"--svg"}, kPlotUsage);
  if (arguments.empty()) {
    fail_usage("rhea plot needs at least one run; {}", usage_line(kPlotUsage));
  }
  const std::vector<std::filesystem::path> runs = runs_named(arguments);
  if (!svg.empty()) {
    plot_runs_to_svg(runs, svg);
    return print(fmt::format("wrote {}\n", svg));
  }
  TerminalPlotOptions options;
  options.colour = wants_colour(STDOUT_FILENO);
  options.width = std::clamp(terminal_width(STDOUT_FILENO), 40, 160);
  return print(plot_runs(runs, options));
}

}  // namespace

constexpr Command kPlot = {"plot", "plot the loss, learning rate and speed of runs", kPlotUsage, plot};

}  // namespace rhea::cli
