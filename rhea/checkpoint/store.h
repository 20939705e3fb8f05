// One checkpoint: a folder step-N with safetensors shards, config.toml and index.json. docs/checkpoint_format.md is exact.
//
// Tensors have a name and a global shape; the index says which slice of it each file has. Each rank writes what it has, and
// readers take what they need from any number of slices. It is written beside its place and then renamed (write_folder.h).
#pragma once

#include "rhea/checkpoint/index.h"
#include "rhea/distributed/process_group.h"
#include "rhea/optim/named_tensor.h"

#include <cstdint>
#include <filesystem>
#include <map>
#include <string>

namespace rhea {

// The first row of a tensor in a larger one that has `all` rows, and whose other rows other ranks have.
struct SomeRows {
  std::int64_t first = 0, all = 0;
  std::int64_t first_column = 0, all_columns = 0;  // likewise; all_columns = 0: it has them all
  bool is_copy = false;                            // another rank has the same elements, and writes them
};

struct Snapshot {
  TensorMap model = {};                          // parameters and buffers by name
  TensorMap optimizer = {};                      // Optimizer::state(); empty: a model-only checkpoint
  std::map<std::string, SomeRows> sharded = {};  // the tensors of both that are parts of larger ones
  std::string values_json = "{}";  // one JSON object: progress, data position, random state, ...; numbers must be finite
  std::string config_toml = {};    // the run's resolved configuration
  std::map<std::string, std::string> files = {};  // the tokenizer's, name -> contents, so that the model is never parted from it
};

// The size of the tensors, in memory as on disk.
std::uint64_t bytes_of(const Snapshot& snapshot);

// Writes folder/step-N so that it is complete or absent whatever happens: writes step-N.tmp-HOST-PID beside it, fsyncs every file
// and folder, renames it, and fsyncs the parent. Replaces an existing step-N. A shard has at most 4 GiB, but a larger tensor has
// a shard of its own. Removes what it wrote before it throws Error, unless only the rename has failed.
void write_checkpoint(const std::filesystem::path& folder, std::int64_t step, const Snapshot& snapshot);
// The same by all ranks of the group together: each writes its sharded tensors, and rank 0 the rest. They see the same folder.
// When one cannot write, all throw Error that says which and why.
void write_checkpoint(const std::filesystem::path& folder, std::int64_t step, const Snapshot& snapshot, ProcessGroup& writers);

// The model's tensors; no other tensor file is opened. Throws Error if a size or a checksum is wrong.
TensorMap read_checkpoint_model(const std::filesystem::path& step_folder);

}  // namespace rhea
