// OpenAI's harmony format, in which gpt-oss writes. A response is a series of messages, each with a header:
//
//   <|start|>assistant<|channel|>analysis<|message|>reasoning<|end|>
//   <|start|>assistant<|channel|>final<|message|>answer<|return|>
//   <|start|>assistant to=functions.NAME<|channel|>commentary json<|message|>{...}<|call|>
//   <|start|>assistant<|channel|>commentary to=functions.NAME <|constrain|>json<|message|>{...}<|call|>
//
// The prompt has the first <|start|>assistant. A response has any number of thoughts, and then one answer or one call. Commentary
// without a recipient counts as a thought, because the published template rejects a call that has both text and reasoning.
#pragma once

#include "rhea/tokenizers/text_span.h"

#include <array>
#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

namespace rhea {

class Tokenizer;

namespace harmony {

inline constexpr std::string_view kStart = "<|start|>assistant";
inline constexpr std::string_view kChannel = "<|channel|>";
inline constexpr std::string_view kConstrain = "<|constrain|>";
inline constexpr std::string_view kMessage = "<|message|>";
inline constexpr std::string_view kEnd = "<|end|>";
inline constexpr std::string_view kReturn = "<|return|>";
inline constexpr std::string_view kCall = "<|call|>";
inline constexpr std::string_view kFinalHeader = "<|channel|>final<|message|>";
inline constexpr std::array<std::string_view, 2> kOpenings = {kChannel, "to=functions."};  // of a response
inline constexpr std::array<std::string_view, 5> kInnerMarks = {"<|start|>", kChannel, kConstrain, kMessage, kEnd};

enum class Kind : std::uint8_t { kThought, kAnswer, kToolCall };

struct Header {
  Kind kind = Kind::kAnswer;
  std::string_view tool = {};  // the recipient, without "functions."
  std::size_t size = 0;        // up to and with <|message|>
};

// Reads the header that the text begins with; nothing while it is incomplete.
std::optional<Header> read_header(std::string_view text);

bool is_response(std::string_view text);
bool is_template(std::string_view source);

// Tells whether the vocabulary has the format's marks. <|end|> alone says nothing: it ends Phi's turns.
bool is_vocabulary(const Tokenizer& tokenizer);

// Returns where the text of a response's answer begins, or the header of its call; nothing if it has only thoughts so far.
std::optional<std::size_t> find_answer(std::string_view response);

// Returns what a prompt of this template must end with to get the answer at once, without reasoning or a call. Empty for
// templates of other formats.
std::string_view answer_header(std::string_view template_source);

// Returns the assistant's turns in a rendered chat: from behind <|start|>assistant up to and with the token that ends the answer
// or the call. The template ends an earlier answer with <|end|>, where the model wrote <|return|>. That token is left out: a
// model that learned it would not stop.
std::vector<TextSpan> find_turns(std::string_view chat);

}  // namespace harmony
}  // namespace rhea
