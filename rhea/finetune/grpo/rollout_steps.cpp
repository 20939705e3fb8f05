// A prompt is prefilled once per group, unless the model is recurrent. The KV cache uses the memory that is planned for a
// microbatch's activations. Under FSDP, each rank gathers all weights while it samples, or one layer at a time if they do not
// fit. The reference for grpo.beta shares a LoRA run's frozen weights, unless model.qat rounds them.
//
// The logged tps counts all tokens of the rollouts, and mfu only the update. Budgets of tokens and FLOPs end a run, but do not
// shorten its schedule.
#include "rhea/finetune/grpo/rollout_steps.h"

#include "rhea/core/error.h"
#include "rhea/core/log.h"
#include "rhea/core/printable.h"
#include "rhea/data/loader/data_loader.h"
#include "rhea/eval/table_lines.h"
#include "rhea/eval/tasks/answers.h"
#include "rhea/eval/tasks/document_task.h"
#include "rhea/eval/tasks/record_tools.h"
#include "rhea/eval/tasks/task.h"
#include "rhea/finetune/grpo/episodes/sampling_steps.h"
#include "rhea/finetune/grpo/reward_sum.h"
#include "rhea/finetune/plan/finetune_plan.h"
#include "rhea/pretrained/pretrained.h"

#include <algorithm>

namespace rhea {
namespace {

std::optional<ReferenceProblem> find_reference_problem(std::span<const std::string> references, const Reward& reward) {
  for (std::size_t i = 0; i < references.size(); ++i) {
    if (std::string problem = reward.check_reference(references[i]); !problem.empty()) {
      return ReferenceProblem{.index = i, .text = std::move(problem)};
    }
  }
  return reward.check_dataset ? reward.check_dataset(references) : std::nullopt;
}

bool check_loaded_references(const DataLoader& loader, const Reward& reward, const Tokenizer& tokenizer, const Pretrained& base,
                             const DatasetConfig& dataset) {
  DataLoaderOptions all = loader.options();
  all.split = Split::kAll;
  ScoringConfig scoring;
  scoring.kind = "generation";
  Task task = document_task(loader.corpora(), all, tokenizer, scoring, base.end_tokens, {.responses = ScoredResponses::kLast});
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

RolloutOptions rollout_options(const GrpoSection& config, const Pretrained& base, const RunContext& run) {
  const DocumentScoring scoring = document_scoring(run.config.dataset, run.tokenizer);
  RolloutOptions options{.group_size = config.group_size,
                         .max_new_tokens = config.max_new_tokens,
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

void score_rollouts(RunContext& run, std::span<Rollout> rollouts, const Reward& reward, const DataPosition& position) {
  stop_on_problem(run, problem_of([&] { score_batch(reward, rollouts); }), position);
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
