// Which files of a model's repository Rhea reads.
#pragma once

#include "rhea/hub/hub_name.h"
#include "rhea/hub/repository_files.h"

#include <vector>

namespace rhea {

// Configuration, tokenizer, chat template and safetensors: not the same weights again in other formats. If there are no
// safetensors, or the name asks for it, one GGUF file or all its parts. Throws Error if there is no such model.
std::vector<RepositoryFile> choose_model_files(const HubName& name, const std::vector<RepositoryFile>& files);

}  // namespace rhea
