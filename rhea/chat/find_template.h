// The chat template that belongs to a model, and what it reads besides the messages.
#pragma once

#include "rhea/chat/chat_template.h"
#include "rhea/tokenizers/tokenizer.h"

#include <filesystem>
#include <string>
#include <string_view>

namespace rhea {

// `asked`: the path of a template, or the name of one of the model's own or of a well-known one (chatml); empty: the model's
// default. tokenizer_path: what its tokenizer was loaded from. Throws UsageError for a template that is missing, saying what to
// give the setting `key`, and Error for one that is wrong.
ChatTemplate find_chat_template(const std::string& asked, const std::filesystem::path& tokenizer_path, std::string_view key);

// Advice to end a message with: ". For this model, KEY=NAME fits" names the first well-known template whose answers end with a
// token of this tokenizer, so that a model can learn to stop. Empty if there is none.
std::string advise_template(const Tokenizer& tokenizer, const std::filesystem::path& tokenizer_path, std::string_view key);

// The special tokens by the names under which templates read them: bos_token, pad_token, ...
TemplateVariables special_token_variables(const Tokenizer& tokenizer, const std::filesystem::path& tokenizer_path);

}  // namespace rhea
