// Converts between the messages of an episode and its tokens. Sampled tokens are never rendered again: each reply only adds the
// tokens that the chat template puts between two responses.
#pragma once

#include "rhea/chat/chat_renderer.h"
#include "rhea/config/dataset_config.h"
#include "rhea/data/sample_formats/chat_record.h"
#include "rhea/finetune/grpo/rollouts.h"

#include <span>

namespace rhea {

// Returns a response as an assistant message, with its reasoning_content and tool_calls. A malformed call stays in the content.
jinja::Value parse_response(std::string_view text, const jinja::Value& tools = {},
                            const std::shared_ptr<const ResponseFormat>& format = {});

// Returns a JSON array.
std::string messages_json(std::span<const jinja::Value> messages);

class EpisodeChat {
 public:
  // The tokenizer must outlive it. Throws UsageError for data that is not read as messages.
  EpisodeChat(const DatasetConfig& dataset, const Tokenizer& tokenizer, std::vector<std::int32_t> end_tokens);

  // Sets the prompt's messages and tools from its record.
  void read_prompt(Rollout& rollout) const;

  // Sets the rollout's prompt from those.
  void render_prompt(Rollout& rollout) const;

  // Throws Error if the episode has tools that its prompt does not name.
  void require_tools_in_prompt(const Rollout& rollout) const;

  // Returns the tokens from the stop token of the episode's last response, without it, to the beginning of the next response.
  // Throws Error if the template drops a reply.
  [[nodiscard]] std::vector<std::int32_t> reply_tokens(const Rollout& rollout, std::span<const jinja::Value> replies,
                                                       std::int32_t stop_token) const;

 private:
  [[nodiscard]] std::string text_after_response(const Rollout& rollout, std::span<const jinja::Value> replies) const;

  const Tokenizer* tokenizer_;
  std::vector<std::int32_t> end_tokens_;
  ChatRecordReader reader_;
  ChatRenderer renderer_;
  jinja::Value default_tools_;
};

}  // namespace rhea
