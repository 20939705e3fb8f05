// rhea track: sends a run to experiment trackers afterwards.
#include "cli/commands.h"
#include "cli/installation.h"
#include "cli/recipes.h"
#include "rhea/core/error.h"
#include "rhea/metrics/run_files.h"
#include "rhea/metrics/tracker_process.h"

#include <filesystem>

namespace rhea::cli {
namespace {

constexpr std::string_view kTrackUsage =
    "usage: rhea track RUN [--wandb] [--mlflow]\n\n"
    "Sends a run's config, metrics and scores to Weights & Biases or MLflow, as metrics.enable_wandb and metrics.enable_mlflow "
    "do\n"
    "during training. What the tracker has already is not sent again. The trackers' own environment variables say where to,\n"
    "such as WANDB_PROJECT and MLFLOW_TRACKING_URI.\n\n"
    "  rhea track outputs/mine --wandb\n";

int track(Arguments& arguments) {
  Arguments trackers;
  for (const std::string name : {"wandb", "mlflow"}) {
    if (take_flag(arguments, "--" + name)) {
      trackers.push_back(name);
    }
  }
  refuse_unknown_options(arguments, Arguments{"--wandb", "--mlflow"}, kTrackUsage);
  require_count(arguments, 1, kTrackUsage);
  if (trackers.empty()) {
    fail_usage("add --wandb or --mlflow; {}", usage_line(kTrackUsage));
  }
  const std::filesystem::path run = arguments.front();
  if (!std::filesystem::exists(run / kMetricsFile) || !std::filesystem::exists(run / "config.toml")) {
    fail_usage("{} is not a run's folder, which has metrics.jsonl and config.toml", run.string());
  }
  trackers.insert(trackers.begin(), std::filesystem::absolute(run));
  const Arguments command = tracker_command(builtin_keys_with_known_words(), trackers);
  exec_program(command.front(), Arguments(command.begin() + 1, command.end()));
}

}  // namespace

constexpr Command kTrack = {"track", "send a run to Weights & Biases or MLflow", kTrackUsage, track};

}  // namespace rhea::cli
