// Spells tokens by table lookup, for the overlap of whole corpora. Unlike decode(), it may lose spaces and skips unknown ids.
#pragma once

#include "rhea/tokenizers/tokenizer.h"

namespace rhea {

class TokenTexts {
 public:
  explicit TokenTexts(const Tokenizer& tokenizer);

  [[nodiscard]] std::string spell(std::span<const std::int64_t> ids) const;

 private:
  std::vector<std::string> texts_;
};

}  // namespace rhea
