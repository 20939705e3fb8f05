// GLM's templates write no end token. The model ends its turn with the token that begins the next: <|user|>, or <|observation|>
// after a tool call.
#pragma once

#include "rhea/chat/chat_template.h"
#include "rhea/tokenizers/text_span.h"

#include <string>
#include <string_view>
#include <vector>

namespace rhea {

inline constexpr std::string_view kUserRoleToken = "<|user|>";
inline constexpr std::string_view kToolRoleToken = "<|observation|>";
bool ends_turns_with_next_role(const ChatTemplate& chat);
bool is_next_role_token(std::string_view token);

// Appends that token if the chat's last message is a response, and extends each target over the one that follows it.
void add_next_roles(const jinja::Value& last_message, std::string& text, std::vector<TextSpan>* targets);

}  // namespace rhea
