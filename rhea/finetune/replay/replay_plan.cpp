#include "rhea/finetune/replay/replay_plan.h"

#include "rhea/chat/known_templates.h"
#include "rhea/config/spec/resolve.h"
#include "rhea/config/spec/run_spec.h"
#include "rhea/core/error.h"
#include "rhea/core/files.h"
#include "rhea/core/log.h"
#include "rhea/core/process/outcome.h"
#include "rhea/data/loader/split.h"
#include "rhea/data/table/table_dataset.h"
#include "rhea/eval/comparison/comparison.h"
#include "rhea/eval/scores/task_progress.h"
#include "rhea/eval/tasks/document_task.h"
#include "rhea/finetune/plan/finetune_plan.h"
#include "rhea/finetune/replay/chat_rows.h"
#include "rhea/finetune/replay/general_chats.h"
#include "rhea/finetune/replay/prompt_vote.h"
#include "rhea/finetune/replay/question_prompts.h"
#include "rhea/train/builders/epochs.h"
#include "rhea/train/objectives/replay.h"

#include <c10/core/GradMode.h>
#include <algorithm>

namespace rhea {
namespace {

constexpr const char* kNoAssistant = "the base is no assistant yet";

ReplayDecision without_replay(std::string_view reason) {
  return {nullptr, fmt::format("Replay is off, because {}. To turn it on: adapter.replay={}", reason, kUsualReplayWeight)};
}

std::shared_ptr<const ReplayPlan> plan_of(const ReplayDecision& decision) {
  return std::make_shared<const ReplayPlan>(
      ReplayPlan{.decide = [decision](Model& /*base*/, ProcessGroup& /*ranks*/) { return decision; }});
}

// Whole sentences that recur are an assistant's replies, although they are scored as labels.
bool trains_classifier(const FinetunePlan& plan) {
  const FinetuneConfig& config = plan.config();
  const Corpora& corpora = plan.dataset().corpora;
  if (config.eval.kind == "labels") {
    return true;
  }
  const DatasetSize size{.documents = total_of(corpora, &TokenCorpus::num_documents),
                         .targets = total_of(corpora, &TokenCorpus::num_targets)};
  if (refines_task(config.dataset) || !has_short_answers(size)) {
    return false;
  }
  return document_task(corpora, {}, plan.tokenizer(), {}, plan.base().end_tokens, {}).kind == TaskKind::kLabels;
}

// These return an empty reason if there is none.
std::string_view reason_against_any_replay(const FinetunePlan& plan) {
  if (!plan.has(RunFeature::kAdapter)) {
    return "it needs an adapter, and all weights are trained";
  }
  if (plan.has(RunFeature::kPictures)) {
    return "it does not work with pictures";
  }
  return plan.has(RunFeature::kPipelineParallelism) ? "it does not work in a pipeline" : "";
}

std::string_view reason_in_data(const FinetunePlan& plan) {
  const DatasetConfig& dataset = plan.config().dataset;
  if (is_table(dataset) || plan.folder().spec().data.table.has_value()) {
    return "the data is a table";
  }
  if (!uses_chat_template(resolve_format(dataset))) {
    return "the data has no chats";
  }
  if (!dataset.chat_template.empty() && dataset.chat_template != kToolsTemplate) {
    return "dataset.chat_template is given";
  }
  return trains_classifier(plan) ? "the responses are labels" : "";
}

std::string_view reason_for_zero(const FinetunePlan& plan) {
  if (plan.origin("adapter.replay") >= ValueOrigin::kFile) {
    return "adapter.replay is 0";
  }
  if (const std::string_view reason = reason_in_data(plan); !reason.empty()) {
    return reason;
  }
  if (plan.folder().start().resumes) {
    return "the run began without it";
  }
  if (plan.origin("optimizer.lr") >= ValueOrigin::kFile) {
    return "optimizer.lr is given";
  }
  if (!plan.config().checkpoint.initial_load_path.empty()) {
    return "the run starts from a checkpoint";
  }
  const FinetuneDefaults& defaults = plan.config().dependent_defaults;
  return defaults.hidden_size && defaults.hidden_size() <= kWidestNarrowModel ? "the model is too small to be an assistant"
                                                                              : "this recipe has none by default";
}

// A pass costs much more than its few tokens suggest, so every second step has one. No row is longer than one of the data, so the
// memory plan holds. A longer chat is left out.
ReplayPlan pack_general_chats(const FinetunePlan& plan, const QuestionPrompts& prompts) {
  const TrainingConfig& training = plan.config().training;
  constexpr std::size_t kChatsPerStep = 4;
  if (prompts.end_tokens().empty()) {
    fail("the model has no token that ends a response");
  }
  ReplayPlan replay{.period = 2};
  for (std::size_t i = 0; i < general_chats().size(); ++i) {
    const GeneralChat& chat = general_chats()[i];
    std::vector<std::int32_t> tokens = prompts.encode(chat.prompt, chat.response);
    tokens.push_back(prompts.end_tokens().back());
    if (append_chat(replay.batches, tokens, std::ssize(prompts.encode(chat.prompt)), training.seq_len, i % kChatsPerStep == 0)) {
      replay.batches.back().share_prefixes = training.share_prefixes;
    }
  }
  if (replay.batches.empty()) {
    fail("no general chat fits into training.seq_len");
  }
  return replay;
}

// Some base models come with a chat template that they were never trained on. Replay would keep them from learning it.
bool ends_its_turns(Model& model, std::span<const Batch> batches, std::int64_t end_token, ProcessGroup& ranks) {
  constexpr double kLikely = 0.1;
  const c10::NoGradGuard no_grad;
  return std::ranges::any_of(batches, [&](const Batch& batch) {
    const Microbatch chats = to_microbatch(batch, model.device());
    const at::Tensor probabilities = model.token_logprobs(chats.inputs, chats.labels).exp();
    const auto likeliest_end = probabilities.masked_fill(chats.labels.ne(end_token), 0).max().item<double>();
    return all_reduce(ranks, likeliest_end, ReduceOp::kMax) >= kLikely;
  });
}

SampledPrompts sample_data(const FinetunePlan& plan) {
  ScoringConfig sample;
  sample.kind = "generation";
  sample.max_examples = kMostVotingExamples;
  return sample_prompts(document_task(plan.dataset().corpora, {}, plan.tokenizer(), sample, plan.base().end_tokens, {}));
}

std::string reason_in_prompts(const SampledPrompts& data, const QuestionPrompts& prompts, Model& base, ProcessGroup& ranks) {
  TaskProgress progress("comparing your prompts with general ones");
  PromptVote vote(base, prompts, data);
  const double parts = 10 + static_cast<double>(data.groups.size());  // the first vote reads ten times as many as a group has
  const auto are_general = [&](std::span<const std::string> voters, double done, double own) {
    const bool are = vote.are_general(voters, [&](double fraction) { progress.show((done + (fraction * own)) / parts); });
    return all_reduce(ranks, std::int64_t{are ? 1 : 0}, ReduceOp::kMax) > 0;
  };
  if (are_general(data.prompts, 0, 10)) {
    return "your prompts are of all kinds";
  }
  for (std::size_t i = 0; i < data.groups.size(); ++i) {
    if (const PromptGroup& group = data.groups[i]; are_general(group.prompts, 10 + static_cast<double>(i), 1)) {
      return fmt::format("{} of your responses, which begin {:?}, are to general prompts", group.size, group.opening);
    }
  }
  return {};
}

ReplayDecision with_replay(const ReplayPlan& chats, double weight, std::string_view reason, Model& base) {
  TaskProgress progress("reading the general chats");
  return {
      std::make_shared<const Replay>(chats.batches, chats.period, weight, base, std::bind_front(&TaskProgress::show, &progress)),
      fmt::format("Replay is on, because {}. For refusals or a tone on all topics, set adapter.replay=0", reason)};
}

ReplayDecision decide_by_base(const SampledPrompts& data, const ReplayPlan& chats, const QuestionPrompts& prompts, Model& base,
                              ProcessGroup& ranks) {
  if (!ends_its_turns(base, chats.batches, prompts.end_tokens().back(), ranks)) {
    return without_replay(kNoAssistant);
  }
  const std::string reason = reason_in_prompts(data, prompts, base, ranks);
  return reason.empty() ? with_replay(chats, kUsualReplayWeight, "your data alone could make it forget general answers", base)
                        : without_replay(reason);
}

// Other hardware could measure its way to another decision.
std::optional<double> saved_replay_weight(const FinetunePlan& plan) {
  const StartingPoint& start = plan.folder().start();
  if (!start.resumes || plan.has(RunFeature::kRestartedData) ||
      !std::filesystem::exists(start.checkpoints.front() / kReplayWeightName)) {
    return std::nullopt;
  }
  const std::string text = read_file(start.checkpoints.front() / kReplayWeightName);
  char* end = nullptr;
  const double weight = std::strtod(text.c_str(), &end);
  return end == text.c_str() ? std::nullopt : std::optional(weight);
}

std::shared_ptr<const ReplayPlan> plan_chats(const FinetunePlan& plan, double asked) {
  std::shared_ptr<const QuestionPrompts> prompts;
  ReplayPlan chats;
  const std::optional<std::string> obstacle = failure_of([&] {
    prompts = std::make_shared<const QuestionPrompts>(plan.base(), plan.tokenizer(), plan.config().dataset.chat_template);
    chats = pack_general_chats(plan, *prompts);
  });
  if (obstacle && asked > 0) {
    fail_usage("adapter.replay cannot be applied: {}", *obstacle);
  }
  if (obstacle) {
    warn_about("settings", "no general chats are replayed (adapter.replay), so the model may forget more: {}", *obstacle);
    return plan_of({nullptr, "Replay is off, because " + *obstacle});
  }
  // A base model's untrained end token starts as a copy of its end of text, so ends_its_turns() would pass.
  if (asked < 0 && std::ranges::count(plan.provenance().trained_tokens, prompts->end_tokens().back()) > 0) {
    return plan_of(without_replay(kNoAssistant));
  }
  const std::optional<double> weight = asked < 0 ? saved_replay_weight(plan) : asked;
  ReplayPlan replay = chats;
  replay.decide = [data = weight ? SampledPrompts() : sample_data(plan), chats, prompts, weight, asked](Model& base,
                                                                                                        ProcessGroup& ranks) {
    if (!weight) {
      return decide_by_base(data, chats, *prompts, base, ranks);
    }
    if (*weight == 0) {
      return without_replay("the run began without it");
    }
    return with_replay(chats, *weight, asked < 0 ? "the run began with it" : fmt::format("adapter.replay is {}", asked), base);
  };
  return std::make_shared<const ReplayPlan>(std::move(replay));
}

}  // namespace

std::shared_ptr<const ReplayPlan> plan_replay(const FinetunePlan& plan) {
  const double asked = plan.config().adapter.replay;
  if (plan.config().unsharded_models().generates) {
    return nullptr;
  }
  if (const std::string_view reason = reason_against_any_replay(plan); !reason.empty()) {
    return plan_of({nullptr, fmt::format("Replay is off, because {}", reason)});
  }
  if (asked == 0) {
    return plan_of(without_replay(reason_for_zero(plan)));
  }
  if (const std::string_view reason = asked < 0 ? reason_in_data(plan) : ""; !reason.empty()) {
    return plan_of(without_replay(reason));
  }
  return plan_chats(plan, asked);
}

}  // namespace rhea
