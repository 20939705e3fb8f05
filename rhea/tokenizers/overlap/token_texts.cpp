#include "rhea/tokenizers/overlap/token_texts.h"

namespace rhea {

TokenTexts::TokenTexts(const Tokenizer& tokenizer) : texts_(tokenizer.vocab_size()) {
  for (std::int32_t id = 0; id < std::ssize(texts_); ++id) {
    texts_[id] = tokenizer.decode(std::span(&id, 1));
  }
}

std::string TokenTexts::spell(std::span<const std::int64_t> ids) const {
  std::string text;
  for (const std::int64_t id : ids) {
    if (id >= 0 && id < std::ssize(texts_)) {
      text += texts_[id];
    }
  }
  return text;
}

}  // namespace rhea
