// Finds the parts of a prompt that a chat template has rendered.
#pragma once

#include "rhea/tokenizers/tokenizer.h"

namespace rhea {

// Returns where the first user message begins in valid UTF-8; nothing if the template marks it in no known way.
std::optional<std::size_t> find_first_user_message(std::string_view prompt);

// Returns the tokens of the empty thought that ends a prompt, with which a template turns reasoning off; else none.
std::span<const std::int32_t> closing_empty_thought(const Tokenizer& tokenizer, std::span<const std::int32_t> prompt);

}  // namespace rhea
