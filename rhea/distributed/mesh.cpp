#include "rhea/distributed/mesh.h"

#include "rhea/core/error.h"
#include "rhea/distributed/ranks.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace rhea {

Mesh::Mesh(const Ranks& ranks, std::vector<MeshDim> dims) : ranks_(std::make_shared<const Ranks>(ranks)) {
  int product = 1;
  std::string shape;
  for (const MeshDim& dim : dims) {
    product *= dim.size;
    shape += fmt::format("{}{} = {}", shape.empty() ? "" : ", ", dim.name, dim.size);
  }
  if (product != ranks.size()) {
    fail_usage(
        "parallelism: the degrees ({}) need {} ranks, but there are {}. With parallelism.data_parallel_replicate_degree=-1, Rhea "
        "uses all ranks",
        shape, product, ranks.size());
  }
  int stride = ranks.size();
  for (MeshDim& dim : dims) {
    stride /= dim.size;
    const int coordinate = ranks.rank() / stride % dim.size;
    axes_.push_back({std::move(dim), coordinate, stride});
  }
  for (const Axis& axis : axes_) {
    group(axis.dim.name);
  }
}

const Mesh::Axis* Mesh::find(std::string_view name) const {
  const auto found = std::ranges::find(axes_, name, [](const Axis& axis) { return std::string_view(axis.dim.name); });
  return found == axes_.end() ? nullptr : &*found;
}

ProcessGroup& Mesh::group(std::string_view name) const {
  return flattened_group({name});
}

ProcessGroup& Mesh::flattened_group(std::initializer_list<std::string_view> names) const {
  std::string key;
  std::vector<int> offsets = {0};  // from this rank
  for (const Axis& axis : axes_) {
    if (axis.dim.size == 1 || std::ranges::count(names, axis.dim.name) == 0) {
      continue;
    }
    key += axis.dim.name + "/";
    for (const int outer : std::exchange(offsets, {})) {
      for (int i = 0; i < axis.dim.size; ++i) {
        offsets.push_back(outer + (i - axis.coordinate) * axis.stride);
      }
    }
  }
  std::shared_ptr<ProcessGroup>& found = groups_[key];
  if (!found) {
    std::vector<int> members;
    std::ranges::transform(offsets, std::back_inserter(members), [this](int offset) { return ranks_->rank() + offset; });
    found = ranks_->subgroup(key + std::to_string(members.front()), members);
  }
  return *found;
}

BatchDimInfo batch_dim_info(const Mesh& mesh) {
  BatchDimInfo batch;
  for (const std::string_view dim : {kDataParallelReplicate, kDataParallelShard, kExpertParallel}) {
    batch.size *= mesh.size(dim);
    batch.rank = batch.rank * mesh.size(dim) + mesh.rank(dim);
  }
  return batch;
}

}  // namespace rhea
