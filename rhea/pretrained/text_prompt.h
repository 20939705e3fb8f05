// A fine-tune on dataset.prompt_template has seen no chat template. Chats, the server and exports give it one that writes the
// prompts that it was trained on.
#pragma once

#include "rhea/chat/chat_template.h"
#include "rhea/pretrained/pretrained.h"

namespace rhea {

struct Description;

// Gives a fine-tune that has seen no chat template the BOS of its training, and that template. The user's message fills the one
// field of the prompt template, or is the whole prompt if that has several.
void apply_text_prompts(const Description& trained, Pretrained& source);

// Returns the template that `asked` names, as the setting `key` does, else that one, else the tokenizer's.
ChatTemplate chat_template_of(const Pretrained& source, const std::string& asked, std::string_view key);

}  // namespace rhea
