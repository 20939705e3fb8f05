// Deprecated declarations of rhea/checkpoint/store.h, which includes this header.
#pragma once

#include "rhea/checkpoint/store.h"

namespace rhea {

[[deprecated("use read_checkpoint_index()")]] void check_checkpoint(const std::filesystem::path& step_folder);
[[deprecated("use read_checkpoint_model() or copy_tensors()")]] Snapshot read_checkpoint(
    const std::filesystem::path& step_folder);

[[deprecated("set Snapshot::shard_bytes")]]
inline void write_checkpoint(const std::filesystem::path& folder, std::int64_t step, Snapshot snapshot,
                             std::uint64_t shard_bytes) {
  snapshot.shard_bytes = shard_bytes;
  write_checkpoint(folder, step, snapshot);
}

}  // namespace rhea
