// A model that Rhea trained from scratch: the folder of a run, or one of its checkpoints.
#pragma once

#include "rhea/pretrained/pretrained.h"

#include <filesystem>

namespace rhea {

struct PretrainConfig;

inline constexpr const char* kBestFolderName = "best";

// The configuration that a run left behind, in its folder or in a checkpoint.
PretrainConfig read_run_config(const std::filesystem::path& config_toml);

// The tokenizer that a checkpoint's model was trained with: in the checkpoint itself, or, of earlier versions, in its run's
// folder. Throws Error if it is in neither.
std::filesystem::path tokenizer_of_checkpoint(const std::filesystem::path& checkpoint);

// Returns the model tensors of a checkpoint, which are read on first use.
std::shared_ptr<const WeightSource> checkpoint_weights(const std::filesystem::path& checkpoint,
                                                       const std::filesystem::path& encoder_folder = {});

// Returns the weights in a pre-training run's best/ if its later validations were worse, and else `newest`, its last checkpoint.
// Throws Error if best/ has other weights than those.
std::filesystem::path best_or_newest(const std::filesystem::path& run, const std::filesystem::path& newest);

bool is_run(const std::filesystem::path& path);
// Takes best_or_newest(). Throws UsageError if there is no complete checkpoint.
Pretrained open_run(const std::filesystem::path& path);

// Tells whether the folder's last command was stopped, failed, or is still running; of a job, that of every replica.
bool is_unfinished_run(const std::filesystem::path& run);
// Throws UsageError, because a run's name means its finished result. `advice` ends the message.
[[noreturn]] void reject_unfinished_run(const std::filesystem::path& run, const std::filesystem::path& checkpoint,
                                        const std::string& advice = "");

}  // namespace rhea
