// A prompt is prefilled once per group, unless the model is recurrent. The KV cache uses the memory that is planned for a
// microbatch's activations. Under FSDP, each rank gathers all weights while it samples. The reference for grpo.beta is never
// sharded, and shares a LoRA run's frozen weights if those are neither sharded nor rounded by model.qat.
//
// The logged tps counts all tokens of the rollouts, and mfu only the update. Budgets of tokens and FLOPs end a run, but do not
// shorten its schedule.
#include "rhea/finetune/grpo/rollout_steps.h"

#include "rhea/chat/thought_marks.h"
#include "rhea/core/error.h"
#include "rhea/core/files.h"
#include "rhea/core/log.h"
#include "rhea/core/printable.h"
#include "rhea/core/random.h"
#include "rhea/core/stop_signal.h"
#include "rhea/data/loader/data_loader.h"
#include "rhea/data/table/response_lines.h"
#include "rhea/distributed/world.h"
#include "rhea/eval/table_lines.h"
#include "rhea/eval/tasks/task.h"
#include "rhea/finetune/grpo/reward_program.h"
#include "rhea/finetune/plan/finetune_plan.h"
#include "rhea/pretrained/integer_inference.h"
#include "rhea/pretrained/pretrained.h"

#include <algorithm>
#include <cmath>

namespace rhea {
namespace {

// Returns what went wrong, or an empty string.
std::string try_scoring(std::span<Rollout> rollouts, const Reward& reward) {
  std::vector<double> rewards;
  try {
    rewards = reward.score(rollouts);
  } catch (const std::exception& error) {
    return fmt::format("the reward function failed: {}", error.what());
  }
  if (rewards.size() != rollouts.size() || !std::ranges::all_of(rewards, [](double x) { return std::isfinite(x); })) {
    return "the reward function did not return one finite number per completion";
  }
  for (std::size_t i = 0; i < rollouts.size(); ++i) {
    rollouts[i].reward = rewards[i];
  }
  return {};
}

std::optional<ReferenceProblem> find_reference_problem(std::span<const std::string> references, const Reward& reward) {
  for (std::size_t i = 0; i < references.size(); ++i) {
    if (std::string problem = reward.check_reference(references[i]); !problem.empty()) {
      return ReferenceProblem{.index = i, .text = std::move(problem)};
    }
  }
  return reward.check_dataset ? reward.check_dataset(references) : std::nullopt;
}

void warn_of_unclosed_thoughts(std::span<const Rollout> rollouts, std::int64_t global_count, ProcessGroup& ranks) {
  const auto is_unclosed = [](const Rollout& rollout) {
    return !rollout.is_truncated && has_unfinished_reasoning(rollout.response);
  };
  const std::int64_t unclosed = all_reduce(ranks, std::int64_t{std::ranges::count_if(rollouts, is_unclosed)}, ReduceOp::kSum);
  if (ranks.rank() == 0 && 2 * unclosed > global_count) {
    log_warning(
        "most completions end without closing their thought, so they have no answer. If the model was fine-tuned without "
        "reasoning, start a new run with dataset.thinking=false");
  }
}

// A reward gets a table's cells alike in both forms.
void show_lines_as_json(const TableSpec& table, std::span<Rollout> rollouts) {
  for (Rollout& rollout : rollouts) {
    rollout.reference = json_of_lines(table, rollout.reference);
    if (!rollout.is_truncated) {
      rollout.response = json_of_lines(table, rollout.response);
    }
  }
}

bool check_loaded_references(const DataLoader& loader, const Reward& reward, const Tokenizer& tokenizer, const Pretrained& base,
                             const DatasetConfig& dataset) {
  DataLoaderOptions all = loader.options();
  all.split = Split::kAll;
  ScoringConfig scoring;
  scoring.kind = "generation";
  Task task = corpus_task(loader.corpora(), all, tokenizer, scoring, base.end_tokens);
  score_lines_as_json(task, scoring, dataset, loader.corpora(), tokenizer);
  return check_references(task, reward, /*warns=*/loader.options().split != Split::kHeldOut);  // that is of the training file
}

}  // namespace

bool check_references(const Task& task, const Reward& reward, bool warns) {
  constexpr std::int64_t kAnyContext = 1 << 20;
  std::vector<std::string> references;
  for (std::int64_t i = 0; i < task.size; ++i) {
    references.push_back(task.example(i, kAnyContext).reference);
  }
  if (const std::optional<ReferenceProblem> problem = find_reference_problem(references, reward)) {
    constexpr int kShownColumns = 120;
    const Example example = task.example(static_cast<std::int64_t>(problem->index), kAnyContext);
    const std::string message = fmt::format("{}: example {} has the answer {:?}, but {}", task.dataset, example.index + 1,
                                            elide_middle(example.reference, kShownColumns), problem->text);
    if (problem->is_error) {
      fail_usage("{}", message);
    }
    if (log_rank() == 0 && warns) {
      log_warning("{}", message);
    }
  }
  return std::ranges::count(references, "") < std::ssize(references);
}

bool check_references(const DataLoader& loader, const Reward& reward, const Tokenizer& tokenizer, const Pretrained& base) {
  return check_loaded_references(loader, reward, tokenizer, base, DatasetConfig());
}

RolloutOptions rollout_options(const GrpoSection& config, const Pretrained& base, const RunContext& run) {
  return {.group_size = config.group_size,
          .max_new_tokens = config.max_new_tokens,
          .temperature = config.temperature,
          .end_tokens = base.end_tokens,
          .engine = {.max_requests = config.rollout_batch_size,
                     .idle_tokens = run.config.training.seq_len,
                     .vocab_size = run.tokenizer.vocab_size()}};
}

std::vector<Rollout> sample_rollouts(RunContext& run, std::span<const Batch> prompts, const RolloutOptions& options) {
  const DataLoaderOptions& split = run.state.loader.options();
  std::vector<Rollout> own;
  for (std::int64_t i = 0; i < std::ssize(prompts); ++i) {
    const std::int64_t first_group = ((i * split.world) + split.rank) * split.local_batch_size;
    std::ranges::move(read_prompts(to_microbatch(prompts[i], at::kCPU), first_group, run.tokenizer, options.end_tokens),
                      std::back_inserter(own));
  }
  gather_weights(run.layout);  // completions of unequal length cannot meet in collectives
  const std::uint64_t seed =
      stream_key(static_cast<std::uint64_t>(run.config.debug.seed), fmt::format("rollouts of step {}", run.state.progress.step));
  Model& model = run.state.model;
  const auto int16 = model.compute_dtype() == at::kFloat ? use_scoring_precision(model, run.config.dataset) : nullptr;
  std::vector<Rollout> rollouts = complete_prompts(model, run.tokenizer, own, options, seed);
  if (const auto table = table_of_lines(run.config.dataset)) {
    show_lines_as_json(*table, rollouts);
  }
  return rollouts;
}

void score_rollouts(RunContext& run, std::span<Rollout> rollouts, const Reward& reward, const DataPosition& position) {
  const std::string problem = try_scoring(rollouts, reward);
  const std::int64_t failed =
      all_reduce(*run.layout.ranks, std::int64_t{problem.empty() ? -1 : run.world.rank()}, ReduceOp::kMax);
  if (failed < 0) {
    return;
  }
  run.state.loader.seek(position);
  const std::string checkpoint = run.checkpointer.finish(run.state, /*run_is_complete=*/false);
  // Also a barrier: a launcher ends all ranks when the first fails.
  if (all_reduce(run.world.group(), std::int64_t{stop_requested() ? 1 : 0}, ReduceOp::kMax) > 0) {
    throw Stopped(fmt::format("stopped after step {}: the signal has ended the reward function too", run.state.progress.step));
  }
  if (problem.empty()) {
    throw Error(fmt::format("the reward function failed on rank {}", failed), kExitPeerLost);
  }
  fail("{}. {}", problem,
       checkpoint.empty()
           ? "No checkpoint was written"
           : fmt::format("Step {} is saved; to continue: rhea resume {}", run.state.progress.step, run.config.job.dump_folder));
}

void RolloutLog::add(std::span<const Rollout> rollouts, StepTotals& totals) {
  constexpr std::int64_t kFirstWarning = 3, kWarningInterval = 50;
  save(rollouts);
  double rewards = 0, without_signal = 0, tokens = 0, truncated = 0;
  for (const std::span<const Rollout> group : groups_of(rollouts)) {
    const bool has_signal = std::ranges::any_of(group, [](const Rollout& rollout) { return rollout.advantage != 0; });
    for (const Rollout& rollout : group) {
      rewards += rollout.reward;
      without_signal += has_signal ? 0 : 1;
      tokens += static_cast<double>(rollout.tokens.size());
      truncated += rollout.is_truncated ? 1 : 0;
    }
  }
  ProcessGroup& ranks = *run_->layout.ranks;
  const std::int64_t global_count = all_reduce(ranks, static_cast<std::int64_t>(rollouts.size()), ReduceOp::kSum);
  const NamedMetrics means = mean_metrics(
      {{"reward", rewards}, {"no_signal", without_signal}, {"length", tokens}, {"truncated", truncated}}, global_count, ranks);
  totals.metrics.insert(totals.metrics.begin(), means.begin(), means.end());
  steps_without_signal_ = means[1].second == 1 ? steps_without_signal_ + 1 : 0;
  const bool is_stuck = steps_without_signal_ % kWarningInterval == kFirstWarning;
  if (is_stuck || run_->state.progress.step == 0) {
    warn_of_unclosed_thoughts(rollouts, global_count, ranks);
  }
  if (is_stuck) {
    log_warning(
        "for {} steps, all completions of each prompt got the same reward (mean {:.3g}), so there is nothing to learn from. If "
        "the task is not solved yet, check that grpo.rewards fits the answers; then use easier prompts or a partial reward, or "
        "raise grpo.group_size or grpo.temperature{}",
        steps_without_signal_, means[0].second, means[3].second > 0.5 ? ". Most completions reach grpo.max_new_tokens" : "");
  }
}

void RolloutLog::save(std::span<const Rollout> rollouts) const {
  const std::int64_t step = run_->state.progress.step + 1;
  if (save_freq_ == 0 || step % save_freq_ != 0) {
    return;
  }
  std::string lines;
  for (const Rollout& rollout : rollouts) {
    lines += fmt::format(R"({{"group": {}, "reward": {}, "advantage": {}, {}}})", rollout.group, rollout.reward,
                         rollout.advantage, rollout_json_members(rollout));
    lines += '\n';
  }
  const std::filesystem::path folder = std::filesystem::path(run_->config.job.dump_folder) / "completions";
  write_file_atomically(folder / fmt::format("step-{}-rank-{}.jsonl", step, run_->world.rank()), lines);
}

bool check_references(const FinetunePlan& plan, const DataLoaders& loaders, const Reward& reward) {
  const DatasetConfig& dataset = plan.config().dataset;
  check_loaded_references(loaders.training(), reward, plan.tokenizer(), plan.base(), dataset);
  return loaders.validation() != nullptr &&
         check_loaded_references(*loaders.validation(), reward, plan.tokenizer(), plan.base(), dataset);
}

void end_run(RunContext& run, HeldOutEvaluator& evaluator) {
  run.checkpointer.finish(run.state, /*run_is_complete=*/!run.state.progress.stopped);  // before validation, which may take long
  evaluator.validate_last_step();
  end_run(run);
}

}  // namespace rhea
