#include "rhea/eval/judging/win_rates.h"

#include "rhea/chat/tool_calls.h"
#include "rhea/core/error.h"
#include "rhea/core/log.h"
#include "rhea/core/text.h"
#include "rhea/eval/hosted/example_chats.h"
#include "rhea/eval/judging/judge_model.h"
#include "rhea/eval/matching/json_answer.h"
#include "rhea/eval/scores/response_checks.h"
#include "rhea/eval/scores/structured_scores.h"

namespace rhea {
namespace {

// Models spell equal calls differently.
std::string judged_text(const std::string& response) {
  const std::optional<ToolCallResponse> read = calls_a_tool(response) ? read_tool_calls(response) : std::nullopt;
  if (!read) {
    return response;
  }
  std::string text = read->content;
  for (const ToolCall& call : read->calls) {
    const std::optional<JsonAnswer> arguments = read_json_answer(call.arguments);
    text += fmt::format("\ncalls {} with {}", call.name, arguments ? arguments->canonical : call.arguments);
  }
  return std::string(trimmed(text));
}

std::vector<JudgedExample> judged_examples(const Candidate& candidate) {
  const Task& task = candidate.task;
  if (!has_responses(task) && task.kind != TaskKind::kPreference) {
    fail_usage("eval.judge compares generated responses, but this task is of kind {}", name_of(task.kind));
  }
  std::vector<JudgedExample> examples;
  for (const AskedChat& chat : chats_of_examples(task, *candidate.tokenizer)) {
    examples.push_back({.conversation = conversation_text(chat),
                        .reference = judged_text(task.example(chat.index, kUnlimitedContext).reference)});
  }
  return examples;
}

}  // namespace

WinRates::WinRates(const EvalConfig& config, const Candidate& first, c10::Device device)
    : kind_(first.task.kind),
      ask_(open_judge(config, device)),
      judgement_(std::make_shared<Judgement>(config.eval.judge, config.eval.criterion, judged_examples(first), ask_)) {
  if (!judgement_->has_verdict()) {
    log_warning("{}", judgement_->summary().front());
  }
}

void WinRates::add_scores(std::span<ModelResults> models, ResultDetails& details) {
  std::vector<JudgedModel> judged;
  for (const ModelResults& model : models) {
    JudgedModel& own = judged.emplace_back(JudgedModel{.name = model.name, .responses = {}});
    for (const Outcome& outcome : model.outcomes) {
      own.responses.push_back(judged_text(response_of(outcome, kind_)));
    }
  }
  judgement_->compare(judged, ask_);
  for (std::size_t model = 0; model < models.size() && judgement_->has_verdict(); ++model) {
    for (std::size_t i = 0; i < models[model].outcomes.size(); ++i) {
      models[model].outcomes[i].scores[kWinRate] = judgement_->score(model, i);
    }
  }
  std::ranges::move(judgement_->summary(), std::back_inserter(details.caveats));
  details.judgement = judgement_;
}

}  // namespace rhea
