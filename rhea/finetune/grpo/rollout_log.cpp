// Rewards are means over the prompts, so that those with more completions do not count more. They leave out nulls, whose fraction
// is logged as unscored. The entropy is estimated by the mean negative log-probability of the sampled tokens.
#include "rhea/chat/thought_marks.h"
#include "rhea/core/error.h"
#include "rhea/core/files.h"
#include "rhea/core/json_string.h"
#include "rhea/core/json_text.h"
#include "rhea/core/log.h"
#include "rhea/core/process/outcome.h"
#include "rhea/core/storage.h"
#include "rhea/distributed/world.h"
#include "rhea/finetune/grpo/episodes.h"
#include "rhea/finetune/grpo/reward_program.h"
#include "rhea/finetune/grpo/rollout_steps.h"
#include "rhea/metrics/run_estimate.h"
#include "rhea/train/run_folder.h"

#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <cctype>
#include <cmath>
#include <map>
#include <numeric>

namespace rhea {
namespace {

// Weighted means by name, of which each rank may have others.
class RolloutMeans {
 public:
  void add(const std::string& name, double sum, double weight = 1) {
    sums_[name][0] += sum;
    sums_[name][1] += weight;
  }

  void add_all_ranks(ProcessGroup& ranks) {
    const std::string own = dump_json(nlohmann::json(std::exchange(sums_, {})), kNoIndent, InvalidUtf8::kReplace);
    for (const std::string& text : all_gather(ranks, own)) {
      if (!is_valid_json(text)) {
        continue;  // of a replica that was lost, so the step will be repeated
      }
      for (const auto& [name, sums] : parse_json(text).get<Sums>()) {
        add(name, sums[0], sums[1]);
      }
    }
  }

  // Returns NaN for a name without values.
  [[nodiscard]] double of(const std::string& name) const {
    return sums_.contains(name) ? sums_.at(name)[0] / sums_.at(name)[1] : NAN;
  }

  [[nodiscard]] NamedMetrics in_order() const {
    std::vector<std::string> names = {"reward", "no_signal", "length", "truncated"};
    for (const auto& [name, sums] : sums_) {
      if (std::ranges::count(names, name) == 0) {
        names.push_back(name);
      }
    }
    NamedMetrics metrics;
    for (const std::string& name : names) {
      if (sums_.contains(name)) {
        metrics.emplace_back(name, of(name));
      }
    }
    return metrics;
  }

 private:
  using Sums = std::map<std::string, std::array<double, 2>>;
  Sums sums_;
};

// Means that lead to warnings, and are not logged. They travel with the others, so that the collectives of a step do not depend
// on what a rank has seen before.
constexpr const char* kUnclosedThoughts = "unclosed thoughts";
constexpr const char* kHiddenSignal = "hidden signal";

// A file of the checkpoints of a run whose first steps gave no signal. It has their number.
constexpr const char* kIdleStepsName = "first_steps_without_signal.txt";

std::string metric_of_reward(std::string name) {
  std::ranges::replace_if(name, [](unsigned char c) { return c < 0x80 && std::isalnum(c) == 0; }, '_');
  return "reward_" + name;
}

bool has_null_reward(const Rollout& rollout) {
  return std::isnan(rollout.reward) && !rollout.is_masked;
}

void add_episode(const Rollout& rollout, double weight, RolloutMeans& means) {
  if (!std::isnan(rollout.reward)) {
    means.add("reward", weight * rollout.reward, weight);
  }
  for (const auto& [name, reward] : rollout.rewards) {
    if (!std::isnan(reward)) {
      means.add(metric_of_reward(name), weight * reward, weight);
    }
  }
  const auto tokens = static_cast<double>(sampled_tokens(rollout));
  means.add("length", tokens);
  means.add("truncated", rollout.is_truncated ? 1 : 0);
  means.add("unscored", has_null_reward(rollout) ? 1 : 0);
  means.add(kUnclosedThoughts, !rollout.is_truncated && has_unfinished_reasoning(rollout.response) ? 1 : 0);
  means.add("timed_out", rollout.has_timed_out ? 1 : 0);
  if (!rollout.logprobs.empty()) {
    means.add("entropy", -std::accumulate(rollout.logprobs.begin(), rollout.logprobs.end(), 0.0), tokens);
  }
  if (rollout.episode > 0) {
    means.add("turns", static_cast<double>(rollout.turns));
  }
}

// Tells whether the group has nulls beside a reward other than 0, and so would give a signal if they counted as 0.
bool nulls_hide_signal(std::span<const Rollout> group) {
  const auto is_nonzero = [](const Rollout& rollout) { return std::abs(rollout.reward) > 0; };
  return std::ranges::any_of(group, has_null_reward) && std::ranges::any_of(group, is_nonzero);
}

RolloutMeans means_of(std::span<const Rollout> batch, std::optional<double> kl_sum, ProcessGroup& ranks) {
  RolloutMeans means;
  std::int64_t tokens = 0;
  for (const std::span<const Rollout> group : groups_of(batch)) {
    const bool has_gradient = std::ranges::any_of(group, [](const Rollout& rollout) { return rollout.advantage != 0; });
    means.add("no_signal", has_gradient ? 0 : 1);
    means.add(kHiddenSignal, nulls_hide_signal(group) ? 1 : 0);
    for (const Rollout& rollout : group) {
      tokens += sampled_tokens(rollout);
      add_episode(rollout, 1 / static_cast<double>(group.size()), means);
    }
  }
  if (kl_sum && tokens > 0) {
    means.add("kl", *kl_sum, static_cast<double>(tokens));
  }
  means.add_all_ranks(ranks);
  return means;
}

void warn_of_unclosed_thoughts(const RolloutMeans& means) {
  if (log_rank() == 0 && means.of(kUnclosedThoughts) > 0.5) {
    log_warning(
        "most completions end without closing their thought, so they have no answer. If the model was fine-tuned without "
        "reasoning, start a new run with dataset.thinking=false");
  }
}

std::string null_reward_advice(std::int64_t steps, const RolloutMeans& means) {
  return fmt::format(
      "for {} steps there was nothing to learn from: {:.0f} % of this step's rewards are null (None in Python), and no prompt "
      "has "
      "two different ones besides. A null leaves its completion out of training, so return 0 for a wrong completion",
      steps, 100 * means.of("unscored"));
}

void report_first_step(const RolloutMeans& means, const RunContext& run) {
  const std::int64_t planned = run.state.progress.planned_steps;
  const std::int64_t steps = planned > 0 ? planned : run.budget.steps;
  const double seconds = run.clock.seconds() * static_cast<double>(steps);
  log_info(
      "in the first step, {:.0f} % of the prompts gave a signal, and {:.0f} % of the completions were cut off. At its speed, "
      "{} steps take {}",
      100 * (1 - means.of("no_signal")), 100 * means.of("truncated"), steps, duration_text({seconds, seconds}));
}

std::string reward_json(double reward) {
  return std::isnan(reward) ? "null" : fmt::to_string(reward);
}

std::string saved_line(const Rollout& rollout) {
  std::string members = fmt::format(R"("group": {}, "reward": {}, "advantage": {}, {})", rollout.group,
                                    reward_json(rollout.reward), rollout.advantage, rollout_json_members(rollout));
  std::vector<std::string> rewards;
  for (const auto& [name, reward] : rollout.rewards) {
    rewards.push_back(json_string(name) + ": " + reward_json(reward));
  }
  if (!rewards.empty()) {
    members += fmt::format(R"(, "rewards": {{{}}})", fmt::join(rewards, ", "));
  }
  if (rollout.episode > 0) {
    const std::vector<int> mask(rollout.is_sampled.begin(), rollout.is_sampled.end());
    members += fmt::format(R"(, "sampled": [{}])", fmt::join(mask, ", "));
  }
  return "{" + members + "}\n";
}

}  // namespace

RolloutLog::RolloutLog(const GrpoSection& config, RunContext& run) : save_freq_(config.save_completions_freq), run_(&run) {
  const StartingPoint& start = run.checkpointer.start();
  if (!start.resumes || !path_exists(start.checkpoints.front() / kIdleStepsName)) {
    return;
  }
  const std::string steps = read_file(start.checkpoints.front() / kIdleStepsName);
  run.checkpointer.add_file(kIdleStepsName, steps);
  if (steps == std::to_string(run.state.progress.step)) {
    steps_without_signal_ = run.state.progress.step;
  }
}

void RolloutLog::add(const Episodes& episodes, StepTotals& totals) {
  constexpr std::int64_t kFirstWarning = 3;
  constexpr std::int64_t kWarningInterval = 50;
  constexpr std::int64_t kMostNullSteps = 10;
  const std::span<const Rollout> batch = run_->layout.reports_loss() ? episodes.rollouts() : std::span<Rollout>();
  save(batch);
  ProcessGroup& ranks = *run_->layout.ranks;
  const RolloutMeans means = means_of(batch, episodes.kl_sum(), ranks);
  NamedMetrics metrics = means.in_order();
  std::erase_if(metrics, [](const auto& metric) {
    const bool is_rare = metric.first == "unscored" || metric.first == "timed_out";
    return (is_rare && metric.second == 0) || metric.first == kUnclosedThoughts || metric.first == kHiddenSignal;
  });
  totals.metrics.insert(totals.metrics.begin(), metrics.begin(), metrics.end());
  const bool is_first = run_->state.progress.step == 0 && !batch.empty();
  if (is_first) {
    report_first_step(means, *run_);
  }
  if (means.of("timed_out") > 0 && ranks.rank() == 0) {
    log_warning("{:.0f} % of this step's episodes ended because a reply was overdue (grpo.turn_timeout_seconds)",
                100 * means.of("timed_out"));
  }
  steps_without_signal_ = means.of("no_signal") == 1 ? steps_without_signal_ + 1 : 0;
  const bool is_stuck = steps_without_signal_ % kWarningInterval == kFirstWarning;
  if (is_stuck || is_first) {
    warn_of_unclosed_thoughts(means);
  }
  const bool blames_nulls = steps_without_signal_ > 0 && (means.of("unscored") == 1 || means.of(kHiddenSignal) > 0);
  // A run that has learned its task has equal rewards too, and a replica that has healed cannot tell.
  const bool has_never_learned = steps_without_signal_ == run_->state.progress.step + 1;
  if (has_never_learned) {
    run_->checkpointer.add_file(kIdleStepsName, std::to_string(steps_without_signal_));
  }
  if (blames_nulls && has_never_learned && steps_without_signal_ >= kMostNullSteps) {
    fail_usage("{}", null_reward_advice(steps_without_signal_, means));
  }
  if (has_never_learned && steps_without_signal_ >= kMostNullSteps && means.of("reward") == 0) {
    fail_usage(
        "in {} steps, no completion has earned a reward, so there is nothing to learn from. Check that grpo.rewards fits the "
        "answers; then use easier prompts or a partial reward{}",
        steps_without_signal_, means.of("truncated") > 0.5 ? ". Most completions reach grpo.max_new_tokens" : "");
  }
  const bool is_last = run_->state.progress.step + 1 == run_->state.progress.planned_steps;
  if (blames_nulls && (is_stuck || (has_never_learned && is_last))) {
    warn_about("training", "{}", null_reward_advice(steps_without_signal_, means));
  } else if (is_stuck) {
    log_warning(
        "for {} steps, all completions of each prompt got the same reward (mean {:.3g}), so there is nothing to learn from. If "
        "the task is not solved yet, check that grpo.rewards fits the answers; then use easier prompts or a partial reward, or "
        "raise grpo.group_size or grpo.temperature{}",
        steps_without_signal_, means.of("reward"),
        means.of("truncated") > 0.5 ? ". Most completions reach grpo.max_new_tokens" : "");
  }
}

void RolloutLog::save(std::span<const Rollout> batch) const {
  const std::int64_t step = run_->state.progress.step + 1;
  if (save_freq_ == 0 || step % save_freq_ != 0 || batch.empty()) {
    return;
  }
  std::string lines;
  for (const Rollout& rollout : batch) {
    lines += saved_line(rollout);
  }
  const std::filesystem::path folder = std::filesystem::path(run_->config.job.dump_folder) / "completions";
  write_file_atomically(folder / fmt::format("step-{}-rank-{}.jsonl", step, run_->world.rank()), lines);
}

}  // namespace rhea
