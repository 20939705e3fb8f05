// Opens a fine-tuning run, finished or not, or any of its checkpoints as a model.
#pragma once

#include "rhea/pretrained/pretrained.h"

#include <cstdint>
#include <filesystem>
#include <vector>

namespace rhea {

class SavedRuns;
struct DatasetConfig;
struct FinetuneConfig;
struct LoraConfig;

// Logs what to type in a chat with a model that was trained on a table, or with dataset.prompt_template.
void warn_of_prompt_template(const DatasetConfig& config);

// Reads the config.toml of a run or checkpoint.
FinetuneConfig read_finetune_config(const std::filesystem::path& folder);
FinetuneConfig read_finetune_config(const std::filesystem::path& folder, SavedRuns& runs);
// Tells whether the folder has such a config.
bool holds_finetune(const std::filesystem::path& folder, SavedRuns& runs);

// Opens the model that the run of this checkpoint started from. `name` is its model.path.
Pretrained open_starting_model(const std::filesystem::path& checkpoint, const std::string& name);
// Throws Error if its weights have changed since.
void require_starting_model(const std::filesystem::path& checkpoint, const Pretrained& start);

// Returns the tokens that have trained rows in an adapter folder or a LoRA checkpoint, also from earlier rounds.
std::vector<std::int32_t> adapted_tokens(std::filesystem::path adapter);

// Returns the checkpoint that the results of a run were written from. It may be gone.
std::filesystem::path weights_of_result(const std::filesystem::path& run, const FinetuneConfig& config);

// Opens a checkpoint, or a run's selected weights in the highest precision that it holds. `as_base` prefers the checkpoint
// even to an fp32 model/, which further training would overwrite.
Pretrained open_finetune_run(const std::filesystem::path& path, SavedRuns& runs, bool as_base = false);

void add_configured_lora(Model& model, const LoraConfig& lora, std::uint64_t seed);

// Does what load_adapter() does, for the adapter of a LoRA checkpoint.
void load_checkpoint_adapter(Model& model, const std::filesystem::path& checkpoint, bool verifies_base);

}  // namespace rhea
