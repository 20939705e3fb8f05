#include "rhea/tokenizers/token_decoder.h"

namespace rhea {

TokenDecoder::TokenDecoder(const Tokenizer& tokenizer, std::optional<std::int32_t> before) : tokenizer_(tokenizer) {
  if (before) {
    before_ = {*before};
  }
}

std::string TokenDecoder::decode(std::int32_t token) {
  const std::string earlier = tokenizer_.decode(before_);
  before_.push_back(token);
  std::string text = tokenizer_.decode(before_);
  text.erase(0, text.starts_with(earlier) ? earlier.size() : 0);
  if (text.find_first_not_of(' ') != std::string::npos) {
    before_.assign(1, token);
  }
  return text;
}

}  // namespace rhea
