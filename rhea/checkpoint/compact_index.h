// A checkpoint's index, in which tensors that are sharded alike share one list of slices. Its size grows with ranks + tensors,
// while that of the public CheckpointIndex grows with ranks * tensors.
#pragma once

#include "rhea/checkpoint/index.h"

#include <memory>
#include <set>

namespace rhea {

using SharedSlices = std::shared_ptr<const std::vector<Slice>>;  // never null

struct SavedTensor {
  at::ScalarType dtype = at::kFloat;
  std::vector<std::int64_t> shape;  // of the full tensor
  SharedSlices slices;
};
using SavedTensors = std::map<std::string, SavedTensor>;

struct CompactIndex {
  std::int64_t step = 0;
  std::map<std::string, FileRecord> files = {};
  SavedTensors model = {};
  SavedTensors optimizer = {};
  std::string values_json = "{}";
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
void merge_index(CompactIndex& index, const CompactIndex& other);

CompactIndex compact_index(const CheckpointIndex& index);
CheckpointIndex expand_index(const CompactIndex& index);

// As to_text() and parse_index() of index.h.
std::string to_text(const CompactIndex& index);
CompactIndex parse_compact_index(std::string text, const std::string& place, bool is_part = false);

}  // namespace rhea
