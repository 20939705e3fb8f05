#include "rhea/finetune/grpo/episodes.h"

#include "rhea/core/error.h"
#include "rhea/core/log.h"
#include "rhea/data/table/response_lines.h"
#include "rhea/distributed/world.h"
#include "rhea/eval/tasks/answers.h"
#include "rhea/eval/tasks/record_tools.h"
#include "rhea/finetune/grpo/episodes/episode_player.h"
#include "rhea/finetune/grpo/episodes/measure_policy.h"
#include "rhea/finetune/grpo/episodes/sampling_steps.h"
#include "rhea/finetune/grpo/reward_inputs.h"
#include "rhea/finetune/grpo/reward_sum.h"
#include "rhea/finetune/grpo/rollout_steps.h"
#include "rhea/finetune/plan/finetune_plan.h"
#include "rhea/pretrained/pretrained.h"

#include <algorithm>
#include <cmath>

namespace rhea {
namespace {

std::vector<Rollout> prompts_with_signal(std::span<const Rollout> prompts, std::span<const Rollout> probes) {
  std::vector<Rollout> kept;
  const auto groups = groups_of(probes);
  for (std::size_t i = 0; i < prompts.size(); ++i) {
    if (has_signal(groups[i])) {
      kept.push_back(prompts[i]);
    }
  }
  return kept;
}

// Under a limit that only training has, a cut-off completion says nothing about the model: its reward may be too high, for what
// it would go on to contradict, or too low, for an answer that was still to come.
void mask_cut_offs(std::span<Rollout> rollouts) {
  for (Rollout& rollout : rollouts) {
    if (rollout.is_truncated && !std::isnan(rollout.reward)) {
      rollout.reward = kNoReward;
      rollout.is_masked = true;
    }
  }
}

std::vector<Rollout> merge_groups(std::vector<Rollout> first, std::vector<Rollout> rest) {
  std::vector<Rollout> merged;
  auto next = rest.begin();
  for (const std::span<Rollout> group : groups_of(std::span(first))) {
    std::ranges::move(group, std::back_inserter(merged));
    for (; next != rest.end() && next->group == merged.back().group; ++next) {
      merged.push_back(std::move(*next));
    }
  }
  return merged;
}

// The KV cache gets the memory that the plan has for activations: the two never exist at once.
RolloutOptions rollout_options(const GrpoSection& config, const Pretrained& base, const RunContext& run) {
  const DocumentScoring scoring = document_scoring(run.config.dataset, run.tokenizer);
  RolloutOptions options{.max_new_tokens = config.max_new_tokens,
                         .temperature = config.temperature,
                         .end_tokens = base.end_tokens,
                         .engine = {.max_requests = config.rollout_batch_size,
                                    .idle_tokens = run.config.training.seq_len,
                                    .vocab_size = run.tokenizer.vocab_size()},
                         .format = scoring.format};
  if (scoring.tools != nullptr) {
    options.tools_of = [tools = scoring.tools, corpora = run.state.loader.corpora()](const ExampleRecord& record) {
      return tools->of_document(*corpora.at(record.corpus), record.document);
    };
  }
  return options;
}

const GrpoSection& rollouts_of(const FinetuneConfig& config) {
  if (config.rollouts() == nullptr) {
    fail_usage("EpisodeSampler: the plan must be that of a GrpoConfig");
  }
  return *config.rollouts();
}

}  // namespace

EpisodeSampler::EpisodeSampler(const FinetunePlan& plan, TrainingRun& run, const Reward& reward)
    : plan_(&plan),
      config_(&plan.config()),
      grpo_(&rollouts_of(plan.config())),
      run_(&run),
      reward_(&reward),
      options_(rollout_options(*grpo_, plan.base(), run)),
      environment_(find_environment(reward, config_->dataset, plan.tokenizer(), options_.end_tokens)) {
  const GrpoSection& grpo = *grpo_;
  if (grpo.max_turns > 1 && environment_ == nullptr) {
    fail_usage("grpo.max_turns = {} needs the Reward of build_reward(), whose program replies to the model", grpo.max_turns);
  }
  if (grpo.max_new_tokens > 0) {
    return;
  }
  if (environment_ != nullptr) {
    options_.max_new_tokens = grpo.longest_completion(config_->training.seq_len);
    return;
  }
  run.register_state("max_new_tokens", options_.max_new_tokens);
  if (options_.max_new_tokens == 0) {
    options_.max_new_tokens = measure_completion_limit(run, options_, grpo.longest_completion(config_->training.seq_len));
  }
  log_info("completions are cut off after {} tokens, going by the base's responses (grpo.max_new_tokens)",
           options_.max_new_tokens);
}

EpisodeSampler::~EpisodeSampler() = default;

std::vector<Rollout> EpisodeSampler::play_and_score(Model& model, std::span<const Rollout> prompts, std::uint64_t seed) const {
  const GrpoSection& grpo = *grpo_;
  RolloutOptions options = options_;
  options.engine = sampling_engine(*run_, options.engine);
  EpisodePlayer player(model, plan_->tokenizer(), options, environment_.get());
  const auto lines = table_of_lines(config_->dataset);
  const auto play = [&](std::span<const Rollout> chosen, GroupMembers members) {
    std::vector<Rollout> batch = player.play(chosen, members, seed);
    for (Rollout& rollout : batch) {
      show_lines_as_json(lines.get(), rollout);
    }
    score_once_per_group(run_->context().layout, *reward_, batch);
    if (options_.max_new_tokens < grpo.longest_completion(config_->training.seq_len)) {
      mask_cut_offs(batch);
    }
    return batch;
  };
  std::vector<Rollout> batch = play(prompts, {.end = grpo.probe_size > 0 ? grpo.probe_size : grpo.group_size});
  const std::vector<Rollout> promising = prompts_with_signal(prompts, batch);
  if (grpo.probe_size > 0 && !promising.empty()) {
    batch = merge_groups(std::move(batch), play(promising, {.first = grpo.probe_size, .end = grpo.group_size}));
  }
  return batch;
}

// With a penalty, the loss measures it in every step. A full fine-tune and QAT have no memory planned for a second model.
bool EpisodeSampler::is_kl_due() const {
  constexpr std::int64_t kInterval = 10;
  if (grpo_->beta > 0 || config_->adapter.is_none() || config_->model.qat != "none") {
    return false;
  }
  const Progress& progress = run_->progress();
  return (progress.step + 1) % kInterval == 0 || progress.step + 1 == progress.planned_steps;
}

Episodes EpisodeSampler::sample(std::span<const Batch> prompts, const DataPosition& position) {
  const std::vector<Rollout> own = prompts_of_step(*run_, prompts, options_);
  std::vector<Rollout> batch;
  std::string problem;
  with_sampling_model(*run_, [&](Model& model, std::uint64_t seed) {
    if (!own.empty()) {
      problem = problem_of([&] { batch = play_and_score(model, own, seed); });
    }
  });
  stop_on_problem(*run_, problem, position);
  std::optional<double> kl_sum;
  if (is_kl_due()) {
    kl_sum = measure_kl_sum(*plan_, run_->context().state.model, batch, options_.engine);
  }
  return Episodes(std::move(batch), kl_sum);
}

}  // namespace rhea
