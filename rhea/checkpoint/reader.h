// The reading functions of store.h for a CompactIndex, which is what the library itself uses. All throw Error.
#pragma once

#include <functional>
#include "rhea/checkpoint/compact_index.h"
#include "rhea/checkpoint/store.h"

namespace rhea {

// Reads index.json, and touches no other file.
CompactIndex read_compact_index(const std::filesystem::path& step_folder);

// Also checks the size of every file. There are two or more for each writer, so one rank should do it for all.
CompactIndex read_complete_index(const std::filesystem::path& step_folder);

// Returns the error of read_complete_index(), or an empty string.
std::string why_incomplete(const std::filesystem::path& step_folder);

// With as many readers as there were writers, each verifies the files of its own rank, which it is about to load.
void check_files(const std::filesystem::path& step_folder, const CompactIndex& index, int reader = 0, int readers = 1);

// Opens only the files that hold an element of `into`.
void copy_tensors(const std::filesystem::path& step_folder, const CompactIndex& index, const Snapshot& into);

// Returns a function that reads one of the model's tensors in its full shape, and verifies the files that it opens.
std::function<at::Tensor(const std::string& name)> open_checkpoint_model(const std::filesystem::path& step_folder);

// Writes the model's tensors, with their full shapes, as one safetensors file that is complete or absent. It holds one tensor at
// a time. With a `dtype`, it converts the floating-point ones, and throws UsageError if a value does not fit.
void write_checkpoint_model(const std::filesystem::path& step_folder, const std::filesystem::path& file,
                            std::optional<at::ScalarType> dtype = std::nullopt);

}  // namespace rhea
