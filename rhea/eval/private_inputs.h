// The files whose readers limit those of an evaluation's results and saved replies.
#pragma once

#include "rhea/config/eval_config.h"
#include "rhea/data/files/find_sources.h"

namespace rhea {

// Without dataset.path, the examples are those that a run has held out.
inline std::vector<std::filesystem::path> private_inputs_of(const EvalConfig& config) {
  std::vector<std::filesystem::path> inputs = local_files_of(config.dataset.path);
  for (const std::string& model : config.eval.models) {
    if (config.dataset.path.empty() && std::filesystem::exists(model)) {
      inputs.emplace_back(model);
    }
  }
  return inputs;
}

}  // namespace rhea
