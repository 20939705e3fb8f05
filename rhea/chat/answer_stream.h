// What a model writes as an answer, while it writes: whole characters, and its thoughts (<think> ... </think>) apart from what it
// says. Of gpt-oss's messages it leaves out the headers, except that of a tool call.
#pragma once

#include "rhea/chat/response_format.h"
#include "rhea/tokenizers/text_stream.h"

#include <functional>
#include <string>
#include <string_view>

namespace rhea {

class AnswerStream {
 public:
  using Show = std::function<void(std::string_view text, bool is_thought)>;

  // in_thought: the prompt ends in <think>. end_text ends the answer and is not part of it; empty: none. The format must
  // outlive the stream.
  AnswerStream(bool in_thought, std::string end_text, Show show, const ResponseFormat& format = ResponseFormat::common());

  void push(std::string_view bytes);  // of the next token
  void finish();                      // shows what was held back, but for half a character
  bool has_ended() const { return place_ == Place::kEnd; }
  const std::string& answer() const { return answer_; }  // without thoughts

 private:
  enum class Place { kBegin, kThought, kAfterThought, kFirstHeader, kThoughtMessage, kNextHeader, kAnswer, kEnd };

  bool advance();
  bool read_opening();
  bool read_header();
  bool skip_answer_opening();
  void show(std::size_t bytes);
  bool show_until(std::string_view mark, Place next);

  Place place_;
  std::string end_text_;
  Show show_;
  std::vector<ThoughtMarks> thought_marks_;
  const ResponseFormat* format_;
  TextStream characters_;
  std::string held_;   // not shown yet: it may become a mark
  std::string blank_;  // with which the response begins
  std::string answer_;
};

// Returns what a stream shows as the thoughts of this response.
std::string thoughts_of(std::string_view response);

}  // namespace rhea
