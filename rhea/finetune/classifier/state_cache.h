// Keeps hidden states on disk by the hash of their prompt, so that a stopped run resumes and corrected labels cost no forward
// pass.
//
// The folder holds safetensors files with `keys` [n] and `states` [n, depths, dim]. Each is named after its checksum.
#pragma once

#include "rhea/finetune/classifier/last_states.h"

#include <filesystem>

namespace rhea {

// Returns [prompts, depths, dim]. The folder must belong to this model, precision and depths alone. Throws Stopped if a signal
// came, after saving.
at::Tensor cached_last_states(Model& model, std::span<const Prompt> prompts, std::span<const std::int64_t> depths,
                              const std::filesystem::path& folder);

}  // namespace rhea
