#include "rhea/chat/next_role.h"

#include "rhea/chat/messages.h"
#include "rhea/chat/normalize/message_fields.h"

namespace rhea {

bool ends_turns_with_next_role(const ChatTemplate& chat) {
  const std::string_view source = chat.source();
  return source.find("[gMASK]") != std::string_view::npos && source.find(kUserRoleToken) != std::string_view::npos &&
         !chat.marks_generation();
}

bool is_next_role_token(std::string_view token) {
  return token == kUserRoleToken || token == kToolRoleToken;
}

void add_next_roles(const jinja::Value& last_message, std::string& text, std::vector<TextSpan>* targets) {
  if (is_assistant(last_message)) {
    text += list_field(last_message, "tool_calls").empty() ? kUserRoleToken : kToolRoleToken;
  }
  if (targets == nullptr) {
    return;
  }
  for (TextSpan& target : *targets) {
    for (const std::string_view token : {kUserRoleToken, kToolRoleToken}) {
      if (std::string_view(text).substr(target.end).starts_with(token)) {
        target.end += token.size();
        break;
      }
    }
  }
}

}  // namespace rhea
