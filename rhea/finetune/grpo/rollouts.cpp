#include "rhea/finetune/grpo/rollouts.h"

#include "rhea/chat/response_format.h"
#include "rhea/data/loader/batch.h"
#include "rhea/eval/tasks/answers.h"
#include "rhea/finetune/grpo/episodes/episode_player.h"
#include "rhea/ops/device/host_copy.h"
#include "rhea/tokenizers/text_stream.h"

#include <algorithm>

namespace rhea {

void decode_completion(Rollout& rollout, const Tokenizer& tokenizer, std::span<const std::int32_t> end_tokens) {
  const std::span<const std::int32_t> tokens = rollout.tokens;
  rollout.completion = to_valid_text(tokenizer.decode(tokens.first(tokens.size() - (rollout.is_truncated ? 0 : 1))));
  const std::string_view opening =
      ResponseFormat::or_common(rollout.format).thought_opened_by(tokenizer.decode(rollout.prompt_tokens));
  rollout.response = response_text(tokenizer, tokens, end_tokens, opening, rollout.format, [&rollout] { return rollout.tools; });
}

std::vector<Rollout> read_prompts(const Microbatch& sequences, std::int64_t first_group, const Tokenizer& tokenizer,
                                  const RolloutOptions& options) {
  const std::vector<std::int32_t>& end_tokens = options.end_tokens;
  const at::Tensor all_tokens = ops::on_host(sequences.inputs.tokens).to(at::kInt).contiguous();
  const at::Tensor all_labels = ops::on_host(sequences.labels).to(at::kInt).contiguous();
  const auto width = static_cast<std::size_t>(all_labels.size(1));
  const auto is_target = [](std::int32_t label) { return label != kIgnoredLabel; };
  std::vector<Rollout> prompts;
  for (std::int64_t row = 0; row < all_labels.size(0); ++row) {
    const std::span tokens(all_tokens[row].const_data_ptr<std::int32_t>(), width);
    const std::span labels(all_labels[row].const_data_ptr<std::int32_t>(), width);
    const auto last = std::find_if(labels.rbegin(), labels.rend(), is_target);
    if (last == labels.rend()) {
      continue;
    }
    const auto first = std::find_if_not(last, labels.rend(), is_target).base();
    const auto end = std::find_first_of(first, last.base(), end_tokens.begin(), end_tokens.end());
    Rollout prompt{.group = first_group + row, .prompt_tokens = {tokens.begin(), tokens.begin() + (first - labels.begin()) + 1}};
    prompt.prompt = last_user_message(tokenizer, prompt.prompt_tokens);
    if (sequences.example_of.defined()) {
      prompt.record = sequences.examples.at(sequences.example_of[row][0].item<std::int32_t>());
      prompt.tools = options.tools_of ? options.tools_of(prompt.record) : jinja::Value();
    }
    prompt.reference =
        response_text(tokenizer, {first, end}, end_tokens, /*opening=*/{}, options.format, [&prompt] { return prompt.tools; });
    prompts.push_back(std::move(prompt));
  }
  return prompts;
}

}  // namespace rhea
