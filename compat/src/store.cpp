#include "rhea/deprecated/store.h"
#include "rhea/core/files.h"

#include <ATen/ops/empty.h>

namespace rhea {

namespace {

TensorMap allocate_tensors(const TensorRecords& records) {
  TensorMap tensors;
  for (const auto& [name, record] : records) {
    tensors.emplace(name, at::empty(record.shape, record.dtype));
  }
  return tensors;
}

}  // namespace

void check_checkpoint(const std::filesystem::path& step_folder) {
  read_checkpoint_index(step_folder);
}

Snapshot read_checkpoint(const std::filesystem::path& step_folder) {
  const CheckpointIndex index = read_checkpoint_index(step_folder);
  check_files(step_folder, index);
  Snapshot snapshot{.model = allocate_tensors(index.model),
                    .optimizer = allocate_tensors(index.optimizer),
                    .values_json = index.values_json,
                    .config_toml = read_file(step_folder / kConfigName)};
  copy_tensors(step_folder, index, snapshot);
  return snapshot;
}

}  // namespace rhea
