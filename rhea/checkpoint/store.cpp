// Writes checkpoints; reader.cpp reads them.
#include "rhea/checkpoint/store.h"

#include "rhea/checkpoint/index.h"
#include "rhea/checkpoint/shard_place.h"
#include "rhea/checkpoint/step_folders.h"
#include "rhea/checkpoint/write_folder.h"
#include "rhea/core/error.h"
#include "rhea/core/files.h"
#include "rhea/core/hash.h"
#include "rhea/core/storage.h"
#include "rhea/distributed/no_messages.h"
#include "rhea/distributed/torch_error.h"

#include <ATen/ops/empty.h>
#include <ATen/ops/full.h>

#include <exception>
#include <functional>
#include <utility>
#include <vector>

namespace rhea {
namespace {

namespace fs = std::filesystem;

// Leaves out tensors without elements, such as those of other pipeline stages.
std::vector<std::vector<NamedTensor>> cut_into_shards(const TensorMap& tensors) {
  constexpr std::uint64_t kShardBytes = std::uint64_t{4} << 30;
  std::vector<std::vector<NamedTensor>> shards;
  std::uint64_t bytes = 0;
  for (const auto& [name, tensor] : tensors) {
    if (tensor.numel() == 0) {
      continue;
    }
    if (shards.empty() || bytes + tensor.nbytes() > kShardBytes) {
      shards.emplace_back();
      bytes = 0;
    }
    shards.back().push_back({name, tensor});
    bytes += tensor.nbytes();
  }
  return shards;
}

// `section`: "model" or "optimizer", with the writer's number if there are several.
SavedTensors write_tensors(const fs::path& folder, std::string_view section, const TensorMap& tensors, const Snapshot& snapshot,
                           std::map<std::string, FileRecord>& files) {
  SlicePool pool;
  SavedTensors records;
  for (const auto& [name, tensor] : tensors) {
    records[name] = {
        .dtype = tensor.scalar_type(), .shape = place_of(name, tensor, snapshot).full_shape, .slices = pool.intern({})};
  }
  const auto shards = cut_into_shards(tensors);
  for (std::size_t i = 0; i < shards.size(); ++i) {
    const std::string file = fmt::format("{}-{:05}-of-{:05}.safetensors", section, i + 1, shards.size());
    files[file] = write_safetensors(folder / file, shards[i]);
    for (const auto& [name, tensor] : shards[i]) {
      const Slice slice{.file = file, .offset = place_of(name, tensor, snapshot).offset, .shape = tensor.sizes().vec()};
      records[name].slices = pool.intern({slice});
    }
  }
  return records;
}

FileRecord write_text(const fs::path& path, std::string_view text) {
  write_file(path, text);
  return {.bytes = text.size(), .xxh64 = xxh64(text)};
}

// Everything but the tensors, and the index last.
void write_texts(const fs::path& folder, const Snapshot& snapshot, CheckpointIndex& index) {
  index.files[kConfigName] = write_text(folder / kConfigName, snapshot.config_toml);
  for (const auto& [name, contents] : snapshot.files) {
    if (name == kIndexName || (name.ends_with(".safetensors") && index.files.contains(name))) {
      fail("{} is one of the checkpoint's own files: give the added file another name", name);
    }
    index.files[name] = write_text(folder / name, contents);
  }
  const std::string text = to_text(index);
  parse_index(text, (folder / kIndexName).string());  // an index that readers would reject fails the save
  write_file(folder / kIndexName, text);
}

// The first byte of a writer's outcome. A failure continues with a byte for the errno of a storage fault, and the message.
constexpr char kWriterDone = '+';
constexpr char kWriterFailed = '-';
constexpr char kWriterGaveUp = '!';  // it has retried already

std::string outcome_of(const std::function<std::string()>& work) {
  try {
    return kWriterDone + work();
  } catch (const PersistentStorageError& error) {
    return std::string{kWriterGaveUp, static_cast<char>(error.code())} + error.what();
  } catch (const std::exception& error) {
    return std::string{kWriterFailed, static_cast<char>(storage_fault_of(error))} + reason_of(error);
  }
}

[[noreturn]] void throw_outcome(std::size_t writer, const std::string& outcome) {
  const std::string message = fmt::format("rank {}: {}", writer, outcome.substr(2));
  const int code = static_cast<unsigned char>(outcome[1]);
  if (outcome.front() == kWriterGaveUp) {
    throw PersistentStorageError(message, code);
  }
  fail_io(code, message);
}

// Returns what each writer's work returned. If one has failed, all throw the same error, so they agree on a retry.
std::vector<std::string> work_together(ProcessGroup& writers, const std::function<std::string()>& work) {
  std::vector<std::string> all = all_gather(writers, outcome_of(work));
  for (std::size_t writer = 0; writer < all.size(); ++writer) {
    if (all[writer].front() != kWriterDone) {
      throw_outcome(writer, all[writer]);
    }
    all[writer].erase(0, 1);
  }
  return all;
}

// The tensors of one of several writers.
CheckpointIndex write_part(const fs::path& folder, std::int64_t step, const Snapshot& snapshot, int writer) {
  if (!path_exists(folder)) {
    fail("{}: rank 0 has made this folder, but it is not here: job.dump_folder must be on a disk that all ranks share",
         folder.string());
  }
  const auto written_here = [&](TensorMap tensors) {
    std::erase_if(tensors, [&](const auto& entry) {
      const auto rows = snapshot.sharded.find(entry.first);
      return rows == snapshot.sharded.end() ? writer > 0 : rows->second.is_copy;
    });
    return tensors;
  };
  CheckpointIndex part{.step = step};
  part.model = write_tensors(folder, fmt::format("model-rank{}", writer), written_here(snapshot.model), snapshot, part.files);
  part.optimizer =
      write_tensors(folder, fmt::format("optimizer-rank{}", writer), written_here(snapshot.optimizer), snapshot, part.files);
  return part;
}

void send_text(ProcessGroup& group, const std::string& text, int to) {
  const at::Tensor bytes = at::empty({std::ssize(text)}, at::kByte);
  text.copy(static_cast<char*>(bytes.mutable_data_ptr()), text.size());
  group.send(at::full({1}, bytes.numel(), at::kLong), to, /*tag=*/0).wait();
  group.send(bytes, to, /*tag=*/0).wait();
}

std::string receive_text(ProcessGroup& group, int from) {
  const at::Tensor length = at::empty({1}, at::kLong);
  group.recv(length, from, /*tag=*/0).wait();
  const at::Tensor bytes = at::empty({length.item<std::int64_t>()}, at::kByte);
  group.recv(bytes, from, /*tag=*/0).wait();
  return {static_cast<const char*>(bytes.const_data_ptr()), bytes.nbytes()};
}

// Merges the writers' indexes into that of rank 0 along a binomial tree, so that no rank parses more than log2(writers) of them.
void reduce_along_tree(ProcessGroup& writers, CheckpointIndex& index) {
  std::exception_ptr failure;  // thrown later, since other ranks wait for this one
  for (int distance = 1; distance < writers.size(); distance *= 2) {
    if (writers.rank() % (2 * distance) != 0) {
      send_text(writers, to_text(index), writers.rank() - distance);
      break;
    }
    if (writers.rank() + distance >= writers.size()) {
      continue;
    }
    const std::string text = receive_text(writers, writers.rank() + distance);
    try {
      merge_index(index, parse_index(text, "a rank's part of the checkpoint", /*is_part=*/true));
    } catch (const Error&) {
      failure = std::current_exception();
    }
  }
  work_together(writers, [&] {
    if (failure) {
      std::rethrow_exception(failure);
    }
    return "";
  });
}

void reduce_index(ProcessGroup& writers, CheckpointIndex& index) {
  try {
    reduce_along_tree(writers, index);
  } catch (const NoMessages&) {  // on every rank, before anything was merged
    const std::vector<std::string> parts = all_gather(writers, to_text(index));
    for (int rank = 0; rank < writers.size(); ++rank) {
      if (rank != writers.rank()) {
        merge_index(index, parse_index(parts[rank], "a rank's part of the checkpoint", /*is_part=*/true));
      }
    }
  }
}

}  // namespace

std::uint64_t bytes_of(const Snapshot& snapshot) {
  std::uint64_t bytes = 0;
  for (const TensorMap* tensors : {&snapshot.model, &snapshot.optimizer}) {
    for (const auto& [name, tensor] : *tensors) {
      bytes += tensor.nbytes();
    }
  }
  return bytes;
}

void write_checkpoint(const fs::path& folder, std::int64_t step, const Snapshot& snapshot) {
  write_folder(folder / step_folder_name(step), [&](const fs::path& unfinished) {
    CheckpointIndex index{.step = step, .values_json = snapshot.values_json};
    index.model = write_tensors(unfinished, "model", snapshot.model, snapshot, index.files);
    index.optimizer = write_tensors(unfinished, "optimizer", snapshot.optimizer, snapshot, index.files);
    write_texts(unfinished, snapshot, index);
  });
}

void write_checkpoint(const fs::path& folder, std::int64_t step, const Snapshot& snapshot, ProcessGroup& writers) {
  if (writers.size() == 1) {
    write_checkpoint(folder, step, snapshot);
    return;
  }
  const fs::path target = folder / step_folder_name(step);
  const bool is_first = writers.rank() == 0;
  fs::path unfinished;
  const auto write = [&] {
    CheckpointIndex index;
    work_together(writers, [&] {
      index = write_part(unfinished, step, snapshot, writers.rank());
      return "";
    });
    reduce_index(writers, index);
    work_together(writers, [&] {
      if (is_first) {
        index.values_json = snapshot.values_json;
        write_texts(unfinished, snapshot, index);
      }
      return "";
    });
  };
  retry_storage([&] {
    unfinished = work_together(writers, [&] { return is_first ? begin_folder(target).string() : ""; }).front();
    if (is_first) {
      write_or_remove(unfinished, write);  // so a full disk has room for the logs until the next attempt
    } else {
      write();
    }
  });
  work_together(writers, [&] {
    if (is_first) {
      finish_folder(unfinished, target);
    }
    return "";
  });
}

}  // namespace rhea
