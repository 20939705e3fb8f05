// How a chat template ends an answer, which tells when a model has finished one.
#pragma once

#include "rhea/chat/chat_template.h"
#include "rhea/tokenizers/tokenizer.h"

#include <cstdint>
#include <optional>
#include <string>

namespace rhea {

struct AnswerEnd {
  std::optional<std::int32_t> token;  // "<|im_end|>"
  std::string text;  // ends an answer, but not a thought: for want of a token, or beside it; both empty: answers just end
};

// `variables` has special_token_variables() and whatever else the template reads. A token that ends a thought too is never
// AnswerEnd::token. Throws Error if the template rejects a simple chat.
AnswerEnd find_answer_end(const ChatTemplate& chat, const Tokenizer& tokenizer, const TemplateVariables& variables);

// GLM's templates write no end token. The model ends its turn with the token that begins the next.
inline constexpr std::string_view kUserRoleToken = "<|user|>";
inline constexpr std::string_view kToolRoleToken = "<|observation|>";
inline bool is_next_role_token(std::string_view token) {
  return token == kUserRoleToken || token == kToolRoleToken;
}
inline bool ends_turns_with_next_role(const ChatTemplate& chat) {
  return chat.mentions("[gMASK]") && chat.mentions(kUserRoleToken) && !chat.marks_generation();
}

}  // namespace rhea
