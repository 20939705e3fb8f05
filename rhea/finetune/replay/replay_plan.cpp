#include "rhea/finetune/replay/replay_plan.h"

#include "rhea/config/spec/run_spec.h"
#include "rhea/core/error.h"
#include "rhea/core/files.h"
#include "rhea/core/log.h"
#include "rhea/core/log_filter.h"
#include "rhea/core/process/outcome.h"
#include "rhea/data/loader/split.h"
#include "rhea/data/table/table_dataset.h"
#include "rhea/eval/comparison/comparison.h"
#include "rhea/eval/tasks/document_task.h"
#include "rhea/finetune/plan/finetune_plan.h"
#include "rhea/finetune/replay/general_chats.h"
#include "rhea/finetune/replay/question_prompts.h"
#include "rhea/train/builders/epochs.h"
#include "rhea/train/objectives/replay.h"

#include <algorithm>

namespace rhea {
namespace {

constexpr std::size_t kChatsPerStep = 3;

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
  const LogFilter said_by_the_evaluator(LogFilter::Drops::kAll);
  return document_task(corpora, {}, plan.tokenizer(), {}, plan.base().end_tokens, {}).kind == TaskKind::kLabels;
}

bool trains_assistant(const FinetunePlan& plan) {
  const DatasetConfig& dataset = plan.config().dataset;
  const bool fills_table = is_table(dataset) || plan.folder().spec().data.table.has_value();
  return !fills_table && dataset.chat_template.empty() && uses_chat_template(resolve_format(dataset)) && !trains_classifier(plan);
}

// No row is longer than one of the data, so the memory plan holds. A longer chat is left out.
void append_replayed_chat(std::vector<Batch>& rows, std::span<const std::int32_t> tokens, std::int64_t prompt_length,
                          const TrainingConfig& training, bool begins_row) {
  const std::int64_t length = std::ssize(tokens) - 1;
  if (length > training.seq_len || prompt_length == 0) {
    return;
  }
  if (begins_row || rows.empty() || rows.back().seq_len + length > training.seq_len) {
    rows.push_back({.rows = 1, .tokens = {}, .labels = {}, .document_starts = {}, .share_prefixes = training.share_prefixes});
  }
  Batch& row = rows.back();
  const auto start = static_cast<std::int32_t>(row.seq_len);
  for (std::int64_t next = 1; next < std::ssize(tokens); ++next) {
    row.tokens.push_back(tokens[next - 1]);
    row.labels.push_back(next < prompt_length ? kIgnoredLabel : tokens[next]);
    row.document_starts.push_back(start);
  }
  row.seq_len = std::ssize(row.tokens);
  row.valid_labels += std::ssize(tokens) - prompt_length;
}

ReplayPlan pack_general_chats(const FinetunePlan& plan) {
  const TrainingConfig& training = plan.config().training;
  const QuestionPrompts prompts(plan.base(), plan.tokenizer(), plan.config().dataset.chat_template);
  if (prompts.end_tokens().empty()) {
    fail("the model has no token that ends a response");
  }
  ReplayPlan replay{.end_token = prompts.end_tokens().back()};
  for (std::size_t i = 0; i < general_chats().size(); ++i) {
    const GeneralChat& chat = general_chats()[i];
    std::vector<std::int32_t> tokens = prompts.encode(chat.prompt, chat.response);
    tokens.push_back(prompts.end_tokens().back());
    append_replayed_chat(replay.batches, tokens, std::ssize(prompts.encode(chat.prompt)), training, i % kChatsPerStep == 0);
  }
  if (replay.batches.empty()) {
    fail("no general chat fits into training.seq_len");
  }
  return replay;
}

std::vector<Batch> sample_data_prompts(const FinetunePlan& plan) {
  constexpr std::int64_t kSampledPrompts = 40;
  ScoringConfig sample;
  sample.kind = "generation";
  sample.max_examples = kSampledPrompts;
  const Task task = validation_task(plan.dataset().corpora, {}, plan.tokenizer(), sample, plan.base().end_tokens);
  std::vector<Batch> rows;
  for (std::int64_t i = 0; i < task.size; ++i) {
    std::vector<std::int32_t> tokens = task.example(i, kUnlimitedContext).prompt;
    tokens.push_back(0);  // any label marks the end
    append_replayed_chat(rows, tokens, std::ssize(tokens) - 1, plan.config().training, /*begins_row=*/false);
  }
  return rows;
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

}  // namespace

std::shared_ptr<const ReplayPlan> plan_replay(const FinetunePlan& plan) {
  const double asked = plan.config().adapter.replay;
  const bool is_automatic = asked < 0;
  const bool can_replay =
      plan.has(RunFeature::kAdapter) && !plan.has(RunFeature::kPictures) && !plan.config().unsharded_models().generates;
  if (asked == 0 || !can_replay || (is_automatic && !trains_assistant(plan))) {
    return nullptr;
  }
  ReplayPlan replay;
  std::optional<std::string> obstacle = "a pipeline does not support it";
  if (!plan.has(RunFeature::kPipelineParallelism)) {
    obstacle = failure_of([&] { replay = pack_general_chats(plan); });
  }
  if (obstacle && !is_automatic) {
    fail_usage("adapter.replay cannot be applied: {}", *obstacle);
  }
  if (obstacle) {
    warn_about("settings", "no general chats are replayed (adapter.replay), so the model may forget more: {}", *obstacle);
    return nullptr;
  }
  // A base model's untrained end token starts as a copy of its end of text, so ends_its_turns() would pass.
  if (is_automatic && std::ranges::count(plan.provenance().trained_tokens, replay.end_token) > 0) {
    log_info("no general chats are replayed, because the model is no assistant yet (adapter.replay)");
    return nullptr;
  }
  const std::optional<double> weight = is_automatic ? saved_replay_weight(plan) : asked;
  replay.weight = weight.value_or(kUsualReplayWeight);
  if (!weight) {
    replay.is_undecided = true;
    replay.data_prompts = sample_data_prompts(plan);
  }
  return std::make_shared<const ReplayPlan>(std::move(replay));
}

}  // namespace rhea
