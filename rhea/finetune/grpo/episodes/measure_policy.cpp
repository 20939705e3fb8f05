#include "rhea/finetune/grpo/episodes/measure_policy.h"

#include "rhea/core/log_filter.h"
#include "rhea/data/loader/data_loader.h"
#include "rhea/distributed/world.h"
#include "rhea/eval/tasks/document_task.h"
#include "rhea/finetune/frozen_model.h"
#include "rhea/finetune/grpo/episodes/sampling_steps.h"
#include "rhea/finetune/plan/finetune_plan.h"
#include "rhea/inference/cache_size.h"
#include "rhea/parallel/lockstep.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <numeric>

namespace rhea {
namespace {

// The same on every rank, and in any layout.
std::vector<std::vector<std::int32_t>> some_prompts(const RunContext& run, const std::vector<std::int32_t>& end_tokens) {
  constexpr std::int64_t kPrompts = 16;
  const DataLoader& loader = run.state.loader;
  ScoringConfig scoring;
  scoring.kind = "generation";
  scoring.max_examples = kPrompts;
  const Task task = document_task(loader.corpora(), loader.options(), run.tokenizer, scoring, end_tokens,
                                  {.responses = ScoredResponses::kLast});
  std::vector<std::vector<std::int32_t>> prompts;
  for (std::int64_t i = 0; i < task.size; ++i) {
    prompts.push_back(task.example(i, kUnlimitedContext).prompt);
  }
  return prompts;
}

// A response that never ends counts as `most` tokens. The slowest quarter is not waited for.
std::int64_t usual_length(Engine& engine, std::vector<std::vector<std::int32_t>> prompts,
                          const std::vector<std::int32_t>& end_tokens, std::int64_t most) {
  std::erase_if(prompts, [&engine](const auto& prompt) { return std::ssize(prompt) > engine.context(); });
  std::vector<std::int64_t> lengths(prompts.size());
  std::vector<std::int64_t> finished;
  for (std::size_t i = 0; i < prompts.size(); ++i) {
    engine.submit(
        {.prompt = prompts[i],
         .max_new_tokens = most,
         .end_tokens = end_tokens,
         .on_token = [&length = lengths[i]](const ScoredToken& /*token*/) { return ++length > 0; },
         .on_finish = [&, i](const Completion& /*completion*/) { finished.push_back(std::exchange(lengths[i], most)); }});
  }
  const std::size_t quantile = ((3 * prompts.size()) + 3) / 4;
  while (engine.step()) {
    std::ranges::sort(finished);
    if (finished.size() >= quantile && finished[quantile - 1] <= std::ranges::min(lengths)) {
      return finished[quantile - 1];
    }
  }
  return most;
}

double kl_sum_against(Model& reference, std::span<const Rollout> batch, EngineOptions options) {
  options.cache_tokens = training_cache_tokens(reference, options);
  Engine engine(reference, options);
  std::vector<double> sums(batch.size());
  for (std::size_t i = 0; i < batch.size(); ++i) {
    const Rollout& rollout = batch[i];
    Request request{.prompt = rollout.prompt_tokens, .score_from = std::ssize(rollout.prompt_tokens)};
    request.prompt.insert(request.prompt.end(), rollout.tokens.begin(), rollout.tokens.end());
    request.on_finish = [&sum = sums[i], &rollout](const Completion& completion) {
      for (std::size_t token = 0; token < completion.prompt.size(); ++token) {
        const double difference = completion.prompt[token].logprob - rollout.logprobs[token];
        sum += rollout.is_sampled[token] ? std::expm1(difference) - difference : 0;
      }
    };
    engine.submit(std::move(request));
  }
  while (engine.step()) {
  }
  return std::reduce(sums.begin(), sums.end());
}

}  // namespace

std::int64_t measure_completion_limit(RunContext& run, const RolloutOptions& options, std::int64_t most) {
  constexpr std::int64_t kShortest = 32;
  constexpr std::int64_t kMultiple = 8;
  std::int64_t usual = 0;
  with_sampling_model(run, [&](Model& model, std::uint64_t /*seed*/) {
    EngineOptions sized = sampling_engine(run, options.engine);
    sized.cache_tokens = sized.cache_tokens > 0 ? sized.cache_tokens : training_cache_tokens(model, sized);
    Engine engine(model, sized);
    usual = usual_length(engine, some_prompts(run, options.end_tokens), options.end_tokens, (most + 1) / 2);
  });
  usual = all_reduce(*run.layout.ranks, usual, ReduceOp::kMax);
  return std::min(most, std::max(kShortest, ((2 * usual) + kMultiple - 1) / kMultiple * kMultiple));
}

double measure_kl_sum(const FinetunePlan& plan, const Model& policy, std::span<const Rollout> batch, EngineOptions options) {
  const LogFilter said_at_the_start(LogFilter::Drops::kAll);
  const auto reference = load_base_to_evaluate(plan.base(), policy, plan.provenance().trained_tokens);
  double sum = 0;
  run_in_lockstep(std::array{reference.get()}, [&] { sum = kl_sum_against(*reference, batch, options); });
  return sum;
}

}  // namespace rhea
