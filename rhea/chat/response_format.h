// How a model writes its reasoning, its answer and its tool calls, derived from its chat template.
//
// The template renders probe responses whose fields are sentinels, and the texts between those are the format. Further responses
// must survive the round trip. Any model is also read in the common forms of tool_calls.h and thought_marks.h.
#pragma once

#include "rhea/chat/chat_template.h"
#include "rhea/chat/thought_marks.h"
#include "rhea/chat/tool_calls.h"

namespace rhea {

struct ResponseFormat {
  std::string thought_open = "<think>";
  std::string thought_close = "</think>";
  Spellings answer_openings = {};  // headers before the answer's text
  std::string answer_close = {};   // follows that text before the stop token, if it begins as the end of a thought
  std::optional<CallSyntax> calls = {};
  bool has_common_calls = true;  // the common reader suffices
  std::string call_stop = {};    // the mark that ends a response with calls, if an answer ends otherwise
  std::string problem = {};      // why the template's calls cannot be read

  // Takes the template's tool_use() if it has one. `fixed` has its variables.
  static ResponseFormat of(const ChatTemplate& chat, ChatInput fixed);
  // Of a model without a template.
  static const ResponseFormat& common();
  static const ResponseFormat& or_common(const std::shared_ptr<const ResponseFormat>& own) { return own ? *own : common(); }

  [[nodiscard]] ThoughtMarks thought() const { return {.open = thought_open, .close = thought_close}; }
  // Returns the mark with which the prompt's end opens a thought, or an empty string.
  [[nodiscard]] std::string_view thought_opened_by(std::string_view prompt) const;
  // Tells whether a special token is a part of the format, so that decoding must keep it.
  [[nodiscard]] bool is_thought_mark(const Tokenizer& tokenizer, std::string_view token) const;
  [[nodiscard]] bool is_call_mark(std::string_view token) const;
  // Returns the texts with which a call begins, unless it must begin the response.
  [[nodiscard]] Spellings call_markers() const;

  // Reads what follows the reasoning. Returns nothing if a call is malformed or cut off.
  [[nodiscard]] std::optional<ToolCallResponse> read_calls(std::string_view text, const TextParameters& texts = {}) const;
  // Rewrites a response in the common forms, in which scores and rewards read it. A malformed call stays one.
  [[nodiscard]] std::string in_common_form(std::string_view response, const TextParameters& texts = {}) const;
};

// Returns the first tag or word of a spelling, such as <tool_call>.
std::string_view first_mark(std::string_view spelling);

}  // namespace rhea
