// Reads and verifies the checkpoints that store.h writes. All functions throw Error.
#pragma once

#include <functional>
#include "rhea/checkpoint/index.h"
#include "rhea/checkpoint/store.h"

namespace rhea {

// Reads index.json, and touches no other file.
CheckpointIndex read_checkpoint_index(const std::filesystem::path& step_folder);

// Also checks the size of every file. There are two or more for each writer, so one rank should do it for all.
CheckpointIndex read_complete_index(const std::filesystem::path& step_folder);

// Returns the error of read_complete_index(), or an empty string.
std::string why_incomplete(const std::filesystem::path& step_folder);

// Verifies the checksums. Of several readers, each checks its share: with as many as there were writers, the files of its own
// rank, which it is about to load.
void check_files(const std::filesystem::path& step_folder, const CheckpointIndex& index, int reader = 0, int readers = 1);

// Copies saved tensors into those of `into`, whose other members say which of them are sharded; a section that is empty there is
// left out. Opens only the files that it needs, and relies on check_files(). Compares all shapes before anything is copied.
void copy_tensors(const std::filesystem::path& step_folder, const CheckpointIndex& index, const Snapshot& into);

// Returns a function that reads one of the model's tensors in its full shape, and verifies the files that it opens.
std::function<at::Tensor(const std::string& name)> open_checkpoint_model(const std::filesystem::path& step_folder);

// Writes the model's tensors, with their full shapes, as one safetensors file that is complete or absent. It holds one tensor at
// a time. With a `dtype`, it converts the floating-point ones, and throws UsageError if a value does not fit.
void write_checkpoint_model(const std::filesystem::path& step_folder, const std::filesystem::path& file,
                            std::optional<at::ScalarType> dtype = std::nullopt);

}  // namespace rhea
