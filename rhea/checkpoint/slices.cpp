#include "rhea/checkpoint/index.h"

#include "rhea/core/error.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <tuple>
#include <utility>

namespace rhea {
namespace {

SharedSlices concatenate(std::vector<Slice> first, const std::vector<Slice>& second) {
  first.insert(first.end(), second.begin(), second.end());
  return std::make_shared<const std::vector<Slice>>(std::move(first));
}

void merge_tensors(SavedTensors& tensors, const SavedTensors& others) {
  std::map<std::pair<SharedSlices, SharedSlices>, SharedSlices> merged;
  for (const auto& [name, other] : others) {
    const auto [found, is_new] = tensors.try_emplace(name, other);
    if (is_new) {
      continue;
    }
    SavedTensor& tensor = found->second;
    if (tensor.dtype != other.dtype || tensor.shape != other.shape) {
      fail("the tensor {:?} is {} [{}] on one rank and {} [{}] on another", name, safetensors_dtype(tensor.dtype),
           fmt::join(tensor.shape, ", "), safetensors_dtype(other.dtype), fmt::join(other.shape, ", "));
    }
    SharedSlices& both = merged[{tensor.slices, other.slices}];
    if (both == nullptr) {
      both = concatenate(*tensor.slices, *other.slices);
    }
    tensor.slices = both;
  }
}

}  // namespace

bool SlicePool::ByContent::operator()(const SharedSlices& a, const SharedSlices& b) const {
  return std::ranges::lexicographical_compare(*a, *b, [](const Slice& x, const Slice& y) {
    return std::tie(x.file, x.offset, x.shape) < std::tie(y.file, y.offset, y.shape);
  });
}

SharedSlices SlicePool::intern(std::vector<Slice> slices) {
  return *lists_.insert(std::make_shared<const std::vector<Slice>>(std::move(slices))).first;
}

bool overlap(const Slice& a, const Slice& b) {
  for (std::size_t d = 0; d < a.shape.size(); ++d) {
    if (std::min(a.offset[d] + a.shape[d], b.offset[d] + b.shape[d]) <= std::max(a.offset[d], b.offset[d])) {
      return false;
    }
  }
  return true;
}

std::vector<const Slice*> slices_of_part(const SavedTensor& tensor, const Slice& part) {
  std::vector<const Slice*> found;
  for (const Slice& slice : *tensor.slices) {
    if (overlap(slice, part)) {
      found.push_back(&slice);
    }
  }
  return found;
}

void merge_index(CheckpointIndex& index, const CheckpointIndex& other) {
  index.files.insert(other.files.begin(), other.files.end());
  merge_tensors(index.model, other.model);
  merge_tensors(index.optimizer, other.optimizer);
}

}  // namespace rhea
