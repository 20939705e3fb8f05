#include "rhea/checkpoint/compact_index.h"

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

SavedTensors compact_tensors(const TensorRecords& records) {
  SlicePool pool;
  SavedTensors tensors;
  for (const auto& [name, record] : records) {
    tensors[name] = {.dtype = record.dtype, .shape = record.shape, .slices = pool.intern(record.slices)};
  }
  return tensors;
}

TensorRecords expand_tensors(const SavedTensors& tensors) {
  TensorRecords records;
  for (const auto& [name, tensor] : tensors) {
    records[name] = {.dtype = tensor.dtype, .shape = tensor.shape, .slices = *tensor.slices};
  }
  return records;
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

void merge_index(CompactIndex& index, const CompactIndex& other) {
  index.files.insert(other.files.begin(), other.files.end());
  merge_tensors(index.model, other.model);
  merge_tensors(index.optimizer, other.optimizer);
}

CompactIndex compact_index(const CheckpointIndex& index) {
  return {.step = index.step,
          .files = index.files,
          .model = compact_tensors(index.model),
          .optimizer = compact_tensors(index.optimizer),
          .values_json = index.values_json};
}

CheckpointIndex expand_index(const CompactIndex& index) {
  return {.step = index.step,
          .files = index.files,
          .model = expand_tensors(index.model),
          .optimizer = expand_tensors(index.optimizer),
          .values_json = index.values_json};
}

}  // namespace rhea
