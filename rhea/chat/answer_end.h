// How a chat template ends an answer, which tells when a model has finished one.
#pragma once

#include "rhea/chat/chat_template.h"
#include "rhea/tokenizers/tokenizer.h"

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace rhea {

struct AnswerEnd {
  std::optional<std::int32_t> token;  // "<|im_end|>"
  std::string text;  // ends an answer, but not a thought: for want of a token, or beside it; both empty: answers just end
};

// variables: special_token_variables() and whatever else the template reads.
AnswerEnd find_answer_end(const ChatTemplate& chat, const Tokenizer& tokenizer,
                          const std::vector<std::pair<std::string, jinja::Value>>& variables);

}  // namespace rhea
