// Where a rank's shard lies in the full tensor.
#pragma once

#include "rhea/checkpoint/store.h"

namespace rhea {

struct ShardPlace {
  std::vector<std::int64_t> full_shape;
  std::vector<std::int64_t> offset;
};

inline ShardPlace place_of(const std::string& name, const at::Tensor& tensor, const Snapshot& snapshot) {
  ShardPlace place{.full_shape = tensor.sizes().vec(), .offset = std::vector<std::int64_t>(tensor.sizes().size())};
  if (const auto rows = snapshot.sharded.find(name); rows != snapshot.sharded.end()) {
    place.full_shape[0] = rows->second.all;
    place.offset[0] = rows->second.first;
    if (rows->second.all_columns > 0) {
      place.full_shape[1] = rows->second.all_columns;
      place.offset[1] = rows->second.first_column;
    }
  }
  return place;
}

}  // namespace rhea
