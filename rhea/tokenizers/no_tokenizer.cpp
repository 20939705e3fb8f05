#include "rhea/tokenizers/no_tokenizer.h"

#include "rhea/tokenizers/pipeline.h"

namespace rhea {

std::unique_ptr<Tokenizer> no_tokenizer() {
  return std::make_unique<Tokenizer>(std::make_unique<TokenizerPipeline>());
}

}  // namespace rhea
