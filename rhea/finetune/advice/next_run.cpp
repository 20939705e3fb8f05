#include "rhea/finetune/advice/next_run.h"

#include "rhea/config/finetune_config.h"
#include "rhea/config/rules/rules.h"
#include "rhea/core/shell_word.h"
#include "rhea/core/storage.h"
#include "rhea/finetune/replay/replay_plan.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <iomanip>
#include <sstream>

namespace rhea {
namespace {

// A command that names an existing run would continue it.
std::string unused_folder(const std::string& wanted) {
  std::string folder = wanted;
  for (int number = 2; path_exists(folder); ++number) {
    folder = fmt::format("{}-{}", wanted, number);
  }
  return folder;
}

NextRun repeated_run(const TrainConfig& config, const std::string& suffix, const std::vector<std::string>& settings) {
  const std::filesystem::path saved = std::filesystem::path(config.job.dump_folder) / "config.toml";
  NextRun run{{config.job.invocation.command, "--config", shell_word(saved.string()),
               "job.dump_folder=" + shell_word(unused_folder(saved.parent_path().string() + suffix))}};
  run.words.insert(run.words.end(), settings.begin(), settings.end());
  return run;
}

std::string setting_that_forgets_less(const TrainConfig& config) {
  constexpr double kFactor = 4;
  const LoraConfig* adapter = config.adapter_keys();
  if (adapter == nullptr || config.unsharded_models().generates ||
      !obstacle_to(RunFeature::kReplay, RunFeatures(config)).empty()) {
    return fmt::format("optimizer.lr={:.2g}", config.optimizer.lr / kFactor);
  }
  const double weight = adapter->replay;
  return fmt::format("adapter.replay={:g}", weight == 0 ? kUsualReplayWeight : kFactor * std::max(weight, kUsualReplayWeight));
}

}  // namespace

std::string NextRun::line() const {
  return fmt::to_string(fmt::join(words, " "));
}

std::string NextRun::lines(const std::string& title) const {
  constexpr std::size_t kColumns = 76;
  std::string text;
  std::string last = fmt::format("{:24}", title);
  for (const std::string& word : words) {
    if (last.size() + word.size() > kColumns) {
      text += last + " \\\n";
      last = " ";
    }
    last += " " + word;
  }
  return text + last + "\n";
}

NextRun run_that_forgets_less(const TrainConfig& config) {
  return repeated_run(config, "-2", {setting_that_forgets_less(config)});
}

NextRun run_on_all_rows(const TrainConfig& config, std::int64_t epochs) {
  std::vector<std::string> settings = {"validation.share=0"};
  if (epochs > 0) {
    settings.push_back(fmt::format("dataset.epochs={}", epochs));
  }
  if (RunFeatures(config).has(RunFeature::kSelection)) {  // which needs held-out rows
    settings.insert(settings.end(), {"eval.keep_best=false", "eval.patience=0", "eval.metric=auto"});
  }
  return repeated_run(config, "-all", settings);
}

}  // namespace rhea
