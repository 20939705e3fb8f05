#include "rhea/serve/choice_decoder.h"

#include "rhea/core/utf8.h"
#include "rhea/eval/row_decoder.h"
#include "rhea/inference/decoding.h"
#include "rhea/serve/predict/trained_task.h"
#include "rhea/serve/table/row_requests.h"

#include <algorithm>

namespace rhea::serve {
namespace {

// SentencePiece decodes control tokens to nothing, so special tokens are spelled out here.
std::string token_bytes(const Tokenizer& tokenizer, TokenDecoder& decoder, std::int32_t id) {
  if (id >= tokenizer.vocab_size()) {  // padding of the embedding matrix
    return {};
  }
  std::string bytes = decoder.decode(id);
  return bytes.empty() && tokenizer.is_special(id) ? std::string(tokenizer.token(id)) : bytes;
}

// With tools, a response is not constrained to be a row, but a client still expects a row as JSON.
const RowDecoder* lines_beside_tools(const ServedModel& model, const OutputOptions& options) {
  const TrainedTask* task = model.chat && !options.tool_names.empty() ? model.chat->table() : nullptr;
  return task != nullptr && task->table.writes_lines ? &task->decoder : nullptr;
}

}  // namespace

ChoiceDecoder::ChoiceDecoder(const ServedModel& model, const OutputOptions& options, const Request& sequence)
    : tokenizer_(*model.tokenizer),
      options_(options),
      format_(model.chat ? *model.chat->responses() : ResponseFormat::common()),
      end_tokens_(sequence.end_tokens),
      tokens_(tokenizer_,
              options.endpoint == Endpoint::kText && !options.echo ? std::optional(sequence.prompt.back()) : std::nullopt),
      stops_(options.stop),
      lines_(lines_beside_tools(model, options)),
      is_greedy_(decodes_greedily(sequence) && options.stop.empty()) {
  if (options.endpoint == Endpoint::kChat && model.chat) {
    const AnswerEnd& end = model.chat->answer_end();
    const bool needs_token = options.is_constrained && end.token;  // the text could stand within a JSON string
    answer_.emplace(
        options.in_reasoning, needs_token ? "" : end.text,
        [this](std::string_view text, bool is_reasoning) { add_answer(text, is_reasoning); }, format_);
  }
  if (options.is_arguments_only) {
    tools_ = ToolCallParser::of_arguments(options.tool_names.front());
  } else if (!options.tool_names.empty()) {
    tools_.emplace(format_, options.tool_names, options.text_parameters, options.reads_bare_json);
  }
  if (options.echo) {
    const std::size_t unscored = sequence.score_from > 0 ? sequence.score_from : sequence.prompt.size();
    for (const std::int32_t id : std::span(sequence.prompt).first(unscored)) {
      delta_.content += decode({.id = id}, /*has_score=*/false);
    }
  }
}

void ChoiceDecoder::add_prompt_scores(const std::vector<ScoredToken>& scores) {
  for (const ScoredToken& token : scores) {
    delta_.content += decode(token, /*has_score=*/true);
  }
}

void ChoiceDecoder::add_token(const ScoredToken& token) {
  if (is_finished_) {
    return;
  }
  ++generated_tokens_;
  if (options_.row != nullptr) {
    row_tokens_.tokens.push_back(token);
  }
  const bool is_end = std::ranges::count(end_tokens_, token.id) > 0;
  if (is_end && answer_) {
    return;
  }
  const std::string text = decode(token, /*has_score=*/true);  // lm-eval counts on a log-probability for EOS too
  if (!is_end) {
    add_text(text);
  }
  if (stops_.has_stopped() || (answer_ && answer_->has_ended())) {
    finish(/*hit_length_limit=*/false);
  }
}

void ChoiceDecoder::finish(bool hit_length_limit) {
  if (std::exchange(is_finished_, true)) {
    return;
  }
  add_text(characters_.finish());
  if (answer_) {
    answer_->finish();
  }
  if (!stops_.has_stopped()) {
    add_said(stops_.take_rest());
  }
  const bool is_cut_off = hit_length_limit || stops_.has_stopped();
  if (options_.row != nullptr) {
    row_tokens_.reason = is_cut_off ? FinishReason::kLength : FinishReason::kEndToken;
    delta_.row = finish_row(*options_.row, tokenizer_, row_tokens_, is_greedy_, row_text_);
    delta_.content += options_.row->rewrites_content() ? row_text_ : "";
  }
  if (tools_) {
    ToolCallResponse rest = tools_->finish();
    add_content(rest.content);
    delta_.tool_calls = std::move(rest.calls);
  }
  if (lines_ != nullptr) {
    delta_.content += lines_->response(row_text_, is_cut_off);
  }
  if (!options_.parallel_tool_calls && delta_.tool_calls.size() > 1) {
    delta_.tool_calls.resize(1);
  }
  const std::string_view natural_reason = delta_.tool_calls.empty() ? "stop" : "tool_calls";
  delta_.finish_reason = hit_length_limit ? "length" : natural_reason;
}

// Records the token's log-probabilities and returns the characters that it completes.
std::string ChoiceDecoder::decode(const ScoredToken& token, bool has_score) {
  TokenLogprob entry{
      .bytes = {}, .logprob = has_score ? std::optional(token.logprob) : std::nullopt, .top = {}, .text_offset = text_offset_};
  for (const auto& [id, logprob] : token.top) {
    TokenDecoder alternative = tokens_;
    entry.top.emplace_back(token_bytes(tokenizer_, alternative, id), logprob);
  }
  entry.bytes = token_bytes(tokenizer_, tokens_, token.id);
  std::string text = is_hidden(token.id) ? "" : characters_.push(entry.bytes);
  text_offset_ += std::ranges::count_if(text, [](char byte) { return !continues_character(byte); });
  if (options_.logprobs) {
    delta_.logprobs.push_back(std::move(entry));
  }
  return text;
}

bool ChoiceDecoder::is_hidden(std::int32_t id) const {
  if (!options_.skip_special_tokens || options_.is_constrained) {
    return false;
  }
  return is_hidden_token(tokenizer_, id, format_, answer_.has_value(), tools_.has_value()) &&
         std::ranges::count(options_.stop, tokenizer_.token(id)) == 0;
}

void ChoiceDecoder::add_text(const std::string& text) {
  if (answer_) {
    answer_->push(text);
  } else {
    add_answer(text, /*is_reasoning=*/false);
  }
}

// Stop strings apply only after the reasoning.
void ChoiceDecoder::add_answer(std::string_view text, bool is_reasoning) {
  if (is_reasoning) {
    delta_.reasoning += text;
    reasoning_tokens_ = generated_tokens_;
  } else {
    add_said(stops_.push(text));
  }
}

void ChoiceDecoder::add_said(std::string_view text) {
  if (!answer_) {
    delta_.content += text;
  } else if (options_.row != nullptr) {
    row_text_ += text;
    delta_.content += options_.row->rewrites_content() ? "" : text;
  } else {
    add_content(tools_ ? tools_->push(text) : std::string(text));
  }
}

// Lines become JSON only once they are complete.
void ChoiceDecoder::add_content(std::string_view text) {
  std::string& content = lines_ != nullptr ? row_text_ : delta_.content;
  content += text;
}

}  // namespace rhea::serve
