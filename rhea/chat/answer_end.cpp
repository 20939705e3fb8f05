#include "rhea/chat/answer_end.h"

#include "rhea/chat/messages.h"
#include "rhea/chat/response_format.h"
#include "rhea/chat/thinking.h"

namespace rhea {

AnswerEnd find_answer_end(const ChatTemplate& chat, const Tokenizer& tokenizer, const TemplateVariables& variables) {
  if (ends_turns_with_next_role(chat)) {
    return {.token = tokenizer.id_of(kUserRoleToken), .text = {}};
  }
  const ChatInput fixed{.messages = {}, .variables = variables};
  const std::string text =
      chat.render(fixed.with_messages({make_message("user", kProbeQuestion), make_message("assistant", kProbeAnswer)})).text;
  const std::size_t answer = text.rfind(kProbeAnswer);
  const std::string end(answer == std::string::npos ? "" : trimmed(text.substr(answer + kProbeAnswer.size())));
  const std::string close = ResponseFormat::of(chat, fixed).answer_close;
  const std::vector<LocatedToken> tokens = tokenizer.encode_located(end.substr(end.starts_with(close) ? close.size() : 0));
  if (tokens.empty() || !tokenizer.is_special(tokens.front().id)) {
    return {.token = {}, .text = end};
  }
  // Other trainers teach gpt-oss the <|end|> of a chat's earlier answers. It is no end token, because thoughts end so too.
  return {.token = tokens.front().id, .text = std::string(harmony::is_template(chat.source()) ? harmony::kEnd : "")};
}

}  // namespace rhea
