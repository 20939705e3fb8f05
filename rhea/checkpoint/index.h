// index.json: what a checkpoint is made of. docs/checkpoint_format.md describes the text.
#pragma once

#include "rhea/checkpoint/safetensors.h"

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

namespace rhea {

// The part of a tensor that one file holds, under the tensor's name.
struct Slice {
  std::string file;
  std::vector<std::int64_t> offset, shape;  // as many numbers as the tensor has dimensions
};

using SharedSlices = std::shared_ptr<const std::vector<Slice>>;  // never null

struct SavedTensor {
  at::ScalarType dtype = at::kFloat;
  std::vector<std::int64_t> shape;  // of the full tensor
  SharedSlices slices;              // cover it, each element once
};
using SavedTensors = std::map<std::string, SavedTensor>;

// Tensors that are sharded alike share one list of slices, so its size grows with ranks + tensors.
struct CheckpointIndex {
  std::int64_t step = 0;
  std::map<std::string, FileRecord> files = {};
  SavedTensors model = {};
  SavedTensors optimizer = {};     // apart, so that a model can be loaded alone; empty: training cannot resume
  std::string values_json = "{}";  // Snapshot's
};

// For readers and writers. Only version 1 comes near it: 0.5 GiB for 405B parameters on 2,048 ranks.
inline constexpr std::uint64_t kMaxIndexBytes = std::uint64_t{1} << 31;

class SlicePool {
 public:
  // Returns the same pointer for equal lists.
  SharedSlices intern(std::vector<Slice> slices);

 private:
  struct ByContent {
    bool operator()(const SharedSlices& a, const SharedSlices& b) const;
  };
  std::set<SharedSlices, ByContent> lists_;
};

// Tells whether two slices of one tensor have an element in common.
bool overlap(const Slice& a, const Slice& b);

// Returns the slices that hold an element of `part`.
std::vector<const Slice*> slices_of_part(const SavedTensor& tensor, const Slice& part);

// Adds the files and slices of other writers. Throws Error if they disagree on a tensor's dtype or shape.
void merge_index(CheckpointIndex& index, const CheckpointIndex& other);

inline constexpr const char* kIndexName = "index.json";
inline constexpr const char* kConfigName = "config.toml";

// The text of index.json.
std::string to_text(const CheckpointIndex& index);

// Checks everything that can be checked without the other files; throws Error beginning with `place`. `is_part`: one of several
// writers has made it, whose slices do not cover the tensors.
CheckpointIndex parse_index(std::string text, const std::string& place, bool is_part = false);

}  // namespace rhea
