#include "rhea/finetune/grpo/reward_inputs.h"

#include "rhea/data/table/response_lines.h"
#include "rhea/finetune/grpo/reward_metric.h"

namespace rhea {

std::string with_response_as_json(const TableSpec* lines, const Rollout& rollout, std::string text) {
  if (lines == nullptr || rollout.is_truncated) {
    return text;
  }
  const std::string json = json_of_lines(*lines, rollout.response);
  if (const std::size_t begin = text.rfind(rollout.response); begin != std::string::npos && json != rollout.response) {
    text.replace(begin, std::string::npos, json);  // also the line break that may end the last line
  }
  return text;
}

void show_lines_as_json(const TableSpec* lines, Rollout& rollout) {
  if (lines == nullptr) {
    return;
  }
  rollout.reference = json_of_lines(*lines, rollout.reference);
  rollout.completion = with_response_as_json(lines, rollout, rollout.completion);
  rollout.response = with_response_as_json(lines, rollout, rollout.response);
}

std::vector<Rollout> rollouts_of_outcomes(const Task& task, std::span<const Outcome> outcomes, const Tokenizer& tokenizer,
                                          bool is_hosted) {
  std::vector<Rollout> rollouts;
  for (const Outcome& outcome : outcomes) {
    Rollout rollout = rollout_of(task, std::ssize(rollouts), outcome, tokenizer, kUnlimitedContext);
    if (is_hosted) {
      rollout.completion = outcome.text;
      rollout.response = outcome.text;
      rollout.prompt_tokens.clear();  // those of the local model, which may open a thought
    }
    rollouts.push_back(std::move(rollout));
  }
  return rollouts;
}

}  // namespace rhea
