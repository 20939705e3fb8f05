// Weights that do not give the trained model when they are loaded into a built-in architecture. They open only through a recipe
// that the user names with `--recipe` (architecture.h), and only if that computes what was trained.
#pragma once

#include "rhea/pretrained/pretrained.h"

#include <filesystem>

namespace rhea {

// In a checkpoint, a run or a result. It holds the cause.
inline constexpr const char* kCustomModelName = "custom_model.txt";
// Beside the weights of a custom model: what it computes on a few fixed tokens.
inline constexpr const char* kCustomProbeName = "custom_probe.json";
// In the folder of an exported or fine-tuned custom model, in place of config.json.
inline constexpr const char* kArchitectureName = "architecture.toml";
// In a checkpoint of pre-training: the parameters that a plain model does not need, one per line.
inline constexpr const char* kAuxiliaryName = "auxiliary_parameters.txt";

struct CustomModel {
  Model::Builder build;
  std::string settings;  // the text of kArchitectureName
};

// Throws UsageError if the folder has the mark.
void reject_custom_model(const std::filesystem::path& folder);

std::vector<std::string> auxiliary_parameters_of(const std::filesystem::path& checkpoint);

at::Tensor custom_probe_logprobs(Model& model);
// is_rounded: they come from another device than the CPU, or from weights in 16 bits.
std::string custom_probe_json(const at::Tensor& logprobs, bool is_rounded);
// Compares such a text with the folder's. True if it has none.
bool is_saved_model(const std::filesystem::path& folder, const std::string& probe);

// Gives a source that has its weights the architecture that `config` describes. Throws UsageError if no named recipe builds it.
void adopt_custom_architecture(Pretrained& source, const std::filesystem::path& config);

// Opens a folder with kArchitectureName.
Pretrained open_custom_folder(const std::filesystem::path& folder);

// Write the parameters under their own names, with any adapter merged: as one file, or as the files of such a folder.
void write_custom_weights(const std::filesystem::path& file, const Model& model, at::ScalarType dtype);
void write_custom_model(const std::filesystem::path& folder, const Model& model, const CustomModel& custom, at::ScalarType dtype);

}  // namespace rhea
