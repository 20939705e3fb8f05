#include "rhea/checkpoint/manager.h"

#include "rhea/checkpoint/host_memory.h"
#include "rhea/checkpoint/step_folders.h"
#include "rhea/checkpoint/unrenamed.h"
#include "rhea/checkpoint/write_folder.h"
#include "rhea/core/error.h"
#include "rhea/core/files.h"
#include "rhea/core/log.h"
#include "rhea/core/process/outcome.h"
#include "rhea/core/storage.h"
#include "rhea/distributed/machine_locks.h"
#include "rhea/distributed/torch_error.h"

#include <ATen/ops/empty.h>
#include <c10/core/GradMode.h>
#include <c10/util/Exception.h>

#include <chrono>
#include <system_error>
#include <utility>

namespace rhea {
namespace {

// Copies into the buffers, and allocates those that are missing or do not fit.
TensorMap copy_to_host(const TensorMap& tensors, TensorMap& buffers) {
  std::erase_if(buffers, [&](const auto& entry) { return !tensors.contains(entry.first); });
  for (const auto& [name, tensor] : tensors) {
    at::Tensor& buffer = buffers[name];
    if (!buffer.defined() || buffer.sizes() != tensor.sizes() || buffer.scalar_type() != tensor.scalar_type()) {
      buffer = at::empty(tensor.sizes(), tensor.scalar_type());  // not pinned, which would round it up to a power of two
    }
    buffer.copy_(tensor);
  }
  return buffers;
}

// Returns what copy_to_host() would allocate for tensors on a GPU. The memory plan of a CPU has reserved its copy.
double unbuffered_gpu_bytes(const TensorMap& tensors, const TensorMap& buffers) {
  double bytes = 0;
  for (const auto& [name, tensor] : tensors) {
    bytes += tensor.is_cpu() || buffers.contains(name) ? 0 : static_cast<double>(tensor.nbytes());
  }
  return bytes;
}

bool can_copy_to_host(double bytes, std::int64_t step) {
  constexpr double kGiB = 1 << 30;
  if (bytes == 0) {
    return true;
  }
  const FreeMemory free = free_memory(/*processes=*/1);
  if (host_has_room_for(bytes, free)) {
    return true;
  }
  log_info(
      "step {}: training waits while the checkpoint is written piece by piece. Its copy would take {:.2f} GiB of host memory, of "
      "which {:.2f} GiB are free",
      step, bytes / kGiB, free.bytes / kGiB);
  return false;
}

std::uint64_t bytes_in(const std::filesystem::path& folder) {
  std::uint64_t bytes = 0;
  std::error_code error;
  for (const auto& entry : std::filesystem::directory_iterator(folder, error)) {
    bytes += entry.is_regular_file(error) ? entry.file_size(error) : 0;
  }
  return bytes;
}

// A full disk must not cost the newest work. Removes the oldest checkpoints, which would go next anyway, if that is enough.
void make_room(const CheckpointOptions& options, std::int64_t step, std::uint64_t needed) {
  std::error_code error;
  std::uint64_t free = std::filesystem::space(options.folder, error).available;
  if (error || free > needed || options.keep_latest_k == 0) {
    return;
  }
  const std::vector<std::int64_t> steps = list_complete_steps(options.folder);
  std::size_t oldest = 0, removed = 0;
  for (; free <= needed && oldest + 1 < steps.size(); ++oldest) {
    if (const auto checkpoint = options.folder / step_folder_name(steps[oldest]); !path_exists(keep_marker(checkpoint))) {
      free += bytes_in(checkpoint);
      ++removed;
    }
  }
  if (free > needed) {
    remove_old_checkpoints(options.folder, step, static_cast<std::int64_t>(steps.size() - oldest));
    warn_about("storage", "{}: the disk is full, so {} old checkpoint{} removed to free space for step-{}",
               options.folder.string(), removed, removed == 1 ? " was" : "s were", step);
  }
}

// Must not throw, because the other writers are already waiting for this one.
void try_to_make_room(const CheckpointOptions& options, std::int64_t step, std::uint64_t needed) {
  try {
    remove_older_unrenamed_checkpoints(options.folder);
    make_room(options, step, needed);
  } catch (const std::exception& error) {
    warn_about("storage", "cannot remove old checkpoints: {}", error.what());
  }
}

void write(const CheckpointOptions& options, std::int64_t step, const Snapshot& snapshot) {
  const bool is_first = options.writers->rank() == 0;
  try {
    const double bytes = all_reduce(*options.writers, static_cast<double>(bytes_of(snapshot)), ReduceOp::kSum);
    if (is_first) {
      try_to_make_room(options, step, static_cast<std::uint64_t>(bytes));
    }
    write_checkpoint(options.folder, step, snapshot, *options.writers);
  } catch (const std::exception& error) {  // the message may be read a step later and in another place
    const std::string message = fmt::format("cannot save the checkpoint of step {} in {}: {}. Older checkpoints are untouched.",
                                            step, options.folder.string(), reason_of(error));
    if (const int code = storage_fault_of(error); code != 0) {
      throw PersistentStorageError(message, code);
    }
    throw InputError(message);
  }
  if (is_first) {
    remove_old_checkpoints(options.folder, step, options.keep_latest_k);
  }
}

}  // namespace

CheckpointManager::CheckpointManager(CheckpointOptions options) : options_(std::move(options)) {
  if (options_.keep_latest_k < 0) {
    fail_usage("checkpoint.keep_latest_k: expected 0 (keep all) or more, found {}", options_.keep_latest_k);
  }
  if (options_.writers && options_.writers->rank() == 0) {
    require_writable_folder(options_.folder, "checkpoint.folder");
    restore_replaced_folders(options_.folder);
  }
}

CheckpointManager::~CheckpointManager() {
  try {
    wait();
  } catch (const std::exception& error) {
    log_error("{}", error.what());
  }
}

void CheckpointManager::save(std::int64_t step, const Snapshot& snapshot, bool is_awaited) {
  wait();
  if (!options_.writers) {
    return;
  }
  if (!options_.async || is_awaited) {
    write(options_, step, snapshot);
    return;
  }
  const double bytes =
      unbuffered_gpu_bytes(snapshot.model, staged_model_) + unbuffered_gpu_bytes(snapshot.optimizer, staged_optimizer_);
  Descriptor memory_lock = bytes > 0 ? lock_host_memory() : Descriptor();
  if (!can_copy_to_host(bytes, step)) {
    memory_lock = Descriptor();
    // The next wait() throws its error, as on the other writers, which may have room for their copies.
    pending_ = std::async(std::launch::deferred, [&] { write(options_, step, snapshot); });
    pending_.wait();
    return;
  }
  pending_ =
      std::async(std::launch::async, [options = options_, step, staged = stage(snapshot)] { write(options, step, staged); });
}

bool CheckpointManager::is_writing() const {
  return pending_.valid() && pending_.wait_for(std::chrono::seconds(0)) != std::future_status::ready;
}

void CheckpointManager::wait() {
  if (pending_.valid()) {
    pending_.get();
  }
}

void CheckpointManager::free_copy() {
  staged_model_.clear();
  staged_optimizer_.clear();
}

Snapshot CheckpointManager::stage(const Snapshot& snapshot) {
  const c10::AutoGradMode no_grad(false);
  return {.model = copy_to_host(snapshot.model, staged_model_),
          .optimizer = copy_to_host(snapshot.optimizer, staged_optimizer_),
          .sharded = snapshot.sharded,
          .values_json = snapshot.values_json,
          .config_toml = snapshot.config_toml,
          .files = snapshot.files};
}

}  // namespace rhea
