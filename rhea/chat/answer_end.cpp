#include "rhea/chat/answer_end.h"

#include "rhea/chat/harmony.h"
#include "rhea/chat/messages.h"
#include "rhea/chat/next_role.h"
#include "rhea/core/text.h"

#include <algorithm>
#include <string_view>

namespace rhea {

AnswerEnd find_answer_end(const ChatTemplate& chat, const Tokenizer& tokenizer,
                          const std::vector<std::pair<std::string, jinja::Value>>& variables) {
  if (ends_turns_with_next_role(chat)) {
    return {.token = tokenizer.id_of(kUserRoleToken), .text = {}};
  }
  constexpr std::string_view kAnswer = "An answer.";
  const std::string text =
      chat.render({.messages = jinja::Value::list({make_message("user", "A question?"), make_message("assistant", kAnswer)}),
                   .variables = variables})
          .text;
  const std::size_t answer = text.rfind(kAnswer);
  if (answer == std::string::npos) {
    return {};
  }
  std::string end(trimmed(std::string_view(text).substr(answer + kAnswer.size())));
  if (end.empty()) {
    return {};
  }
  const std::int32_t first = tokenizer.encode_located(end).front().id;
  if (!tokenizer.is_special(first)) {
    return {.token = {}, .text = std::move(end)};
  }
  // Other trainers teach gpt-oss the <|end|> of a chat's earlier answers. It is no end token, because thoughts end so too.
  return {.token = first, .text = std::string(harmony::is_template(chat.source()) ? harmony::kEnd : "")};
}

}  // namespace rhea
