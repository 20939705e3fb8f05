// The copy of the tokenizer that a run keeps in its folder and its checkpoints.
#pragma once

#include "rhea/config/train_config.h"
#include "rhea/pretrained/tokenizer_files.h"
#include "rhea/tokenizers/tokenizer.h"

namespace rhea {

// Returns the files by name. A Module has none.
inline std::map<std::string, std::string> tokenizer_files_of_run(const TrainConfig& config, const Tokenizer& tokenizer) {
  if (config.trains_module()) {
    return {};
  }
  return tokenizer_files(tokenizer.file(), config.dataset.chat_template);
}

}  // namespace rhea
