// Recognizes the checkpoints of other trainers, which would pass for broken ones of Rhea.
#pragma once

#include <filesystem>

namespace rhea {

// Throws UsageError that names the conversion if the folder is a PyTorch distributed checkpoint.
void reject_distributed_checkpoint(const std::filesystem::path& folder);

}  // namespace rhea
