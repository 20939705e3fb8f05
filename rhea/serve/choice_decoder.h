// Turns the tokens of one sequence into one choice of the response: content, reasoning, tool calls and log-probabilities.
#pragma once

#include "rhea/chat/answer_stream.h"
#include "rhea/serve/api_request.h"
#include "rhea/serve/json.h"
#include "rhea/serve/stop_filter.h"
#include "rhea/serve/tool_calls.h"
#include "rhea/tokenizers/text_stream.h"
#include "rhea/tokenizers/token_decoder.h"

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace rhea {
struct RowDecoder;
}  // namespace rhea

namespace rhea::serve {

struct TokenLogprob {
  std::string bytes;
  std::optional<float> logprob;  // none for the first token of an echoed prompt
  std::vector<std::pair<std::string, float>> top;
  std::int64_t text_offset = 0;  // in characters
};

// What a choice has gained since it was last taken.
struct Delta {
  std::string content, reasoning;
  std::vector<ToolCall> tool_calls;
  std::vector<TokenLogprob> logprobs;
  std::string_view finish_reason;  // empty until the end
  Json row = nullptr;              // at the end, a table's cells and confidence

  [[nodiscard]] bool empty() const { return content.empty() && reasoning.empty() && logprobs.empty() && finish_reason.empty(); }
};

class ChoiceDecoder {
 public:
  // The model and the options must outlive the decoder.
  ChoiceDecoder(const ServedModel& model, const OutputOptions& options, const Request& sequence);
  ChoiceDecoder(const ChoiceDecoder&) = delete;
  ChoiceDecoder& operator=(const ChoiceDecoder&) = delete;
  ~ChoiceDecoder() = default;

  // All three do nothing once the choice has finished, which a stop string may cause before the engine knows.
  void add_prompt_scores(const std::vector<ScoredToken>& scores);
  void add_token(const ScoredToken& token);
  void finish(bool hit_length_limit);

  [[nodiscard]] bool is_finished() const { return is_finished_; }
  [[nodiscard]] std::int64_t generated_tokens() const { return generated_tokens_; }
  [[nodiscard]] std::int64_t reasoning_tokens() const { return reasoning_tokens_; }
  Delta take() { return std::exchange(delta_, {}); }

 private:
  std::string decode(const ScoredToken& token, bool has_score);
  [[nodiscard]] bool is_hidden(std::int32_t id) const;
  void add_text(const std::string& text);
  void add_answer(std::string_view text, bool is_reasoning);
  void add_said(std::string_view text);
  void add_content(std::string_view text);

  const Tokenizer& tokenizer_;
  const OutputOptions& options_;
  const ResponseFormat& format_;
  std::vector<std::int32_t> end_tokens_;
  TokenDecoder tokens_;
  TextStream characters_;
  StopFilter stops_;
  std::optional<AnswerStream> answer_;  // chats only
  std::optional<ToolCallParser> tools_;
  const RowDecoder* lines_;  // if a model that writes lines may also call tools; else null
  Delta delta_;
  Completion row_tokens_;  // these two are kept only for a table's row
  std::string row_text_;
  bool is_greedy_;
  std::int64_t generated_tokens_ = 0, reasoning_tokens_ = 0, text_offset_ = 0;
  bool is_finished_ = false;
};

}  // namespace rhea::serve
