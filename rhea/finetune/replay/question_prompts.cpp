#include "rhea/finetune/replay/question_prompts.h"

#include "rhea/chat/answer_end.h"
#include "rhea/chat/find_template.h"
#include "rhea/chat/harmony.h"
#include "rhea/chat/messages.h"
#include "rhea/chat/prompt.h"
#include "rhea/chat/prompt_settings.h"
#include "rhea/pretrained/inference_defaults.h"
#include "rhea/pretrained/pretrained.h"

#include <algorithm>

namespace rhea {
namespace {

ChatTemplate template_for_questions(const Pretrained& source, const std::string& asked) {
  PromptSettings settings = prompt_settings_of(source);
  settings.thinking = kThinkingOff;
  return with_prompt_settings(find_chat_template(asked, source.tokenizer, "dataset.chat_template"), settings, source.tokenizer);
}

}  // namespace

QuestionPrompts::QuestionPrompts(const Pretrained& source, const Tokenizer& tokenizer, const std::string& chat_template)
    : tokenizer_(&tokenizer),
      chat_(template_for_questions(source, chat_template)),
      input_{.messages = {}, .variables = special_token_variables(tokenizer, source.tokenizer), .now = prompt_date(source)},
      end_tokens_(source.end_tokens) {
  if (const auto end = find_answer_end(chat_, tokenizer, input_.variables).token) {
    end_tokens_.push_back(*end);
  }
}

std::vector<std::int32_t> QuestionPrompts::encode(std::string_view question, std::string_view response) const {
  ChatInput input = input_;
  input.messages = jinja::Value::list({make_message("user", question)});
  const std::string text = build_prompt(chat_, std::move(input)).append(harmony::answer_header(chat_.source())).append(response);
  std::vector<std::int32_t> tokens;
  std::ranges::transform(tokenizer_->encode_located(text), std::back_inserter(tokens), &LocatedToken::id);
  return tokens;
}

}  // namespace rhea
