// Deprecated header. compat/README.md names its replacement.
#pragma once

#include <memory>
#include <string>
#include "rhea/finetune/answers.h"
#include "rhea/finetune/stop_tokens.h"

namespace rhea {

std::string question_of(const Tokenizer& tokenizer, std::span<const std::int32_t> prompt);
std::unique_ptr<Model> load_untuned(const Pretrained& base, const Model& tuned);

}  // namespace rhea
