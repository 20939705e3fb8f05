#include "rhea/checkpoint/store.h"

#include "rhea/checkpoint/mapped_pages.h"
#include "rhea/checkpoint/step_folders.h"
#include "rhea/checkpoint/write_folder.h"
#include "rhea/core/error.h"
#include "rhea/core/files.h"
#include "rhea/core/hash.h"
#include "rhea/distributed/torch_error.h"
#include "rhea/ops/stochastic_rounding.h"

#include <ATen/ops/empty.h>
#include <c10/core/GradMode.h>
#include <c10/util/Exception.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <functional>
#include <optional>
#include <set>
#include <system_error>
#include <utility>
#include <vector>

namespace rhea {
namespace {

namespace fs = std::filesystem;

constexpr std::uint64_t kMaxTextBytes = std::uint64_t{1} << 28;

std::vector<std::vector<NamedTensor>> cut_into_shards(const TensorMap& tensors, std::uint64_t shard_bytes) {
  std::vector<std::vector<NamedTensor>> shards;
  std::uint64_t bytes = 0;
  for (const auto& [name, tensor] : tensors) {
    if (shards.empty() || bytes + tensor.nbytes() > shard_bytes) {
      shards.emplace_back();
      bytes = 0;
    }
    shards.back().push_back({name, tensor});
    bytes += tensor.nbytes();
  }
  return shards;
}

using ShardedRows = std::map<std::string, SomeRows>;

// The shape of the whole tensor, and where in it the given one begins.
std::pair<std::vector<std::int64_t>, std::vector<std::int64_t>> place_of(const std::string& name, const at::Tensor& tensor,
                                                                         const ShardedRows& sharded) {
  std::vector<std::int64_t> shape = tensor.sizes().vec(), offset(shape.size(), 0);
  if (const auto rows = sharded.find(name); rows != sharded.end()) {
    shape.front() = rows->second.all;
    offset.front() = rows->second.first;
    if (rows->second.all_columns > 0) {
      shape[1] = rows->second.all_columns;
      offset[1] = rows->second.first_column;
    }
  }
  return {std::move(shape), std::move(offset)};
}

// `section`: "model" or "optimizer", with the writer's number if there are several.
TensorRecords write_tensors(const fs::path& folder, std::string_view section, const TensorMap& tensors, const Snapshot& snapshot,
                            std::map<std::string, FileRecord>& files) {
  TensorRecords records;
  const auto shards = cut_into_shards(tensors, snapshot.shard_bytes);
  for (std::size_t i = 0; i < shards.size(); ++i) {
    const std::string file = fmt::format("{}-{:05}-of-{:05}.safetensors", section, i + 1, shards.size());
    files[file] = write_safetensors(folder / file, shards[i]);
    for (const auto& [name, tensor] : shards[i]) {
      const auto [shape, offset] = place_of(name, tensor, snapshot.sharded);
      records[name] = {.dtype = tensor.scalar_type(),
                       .shape = shape,
                       .slices = {{.file = file, .offset = offset, .shape = tensor.sizes().vec()}}};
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
    index.files[name] = write_text(folder / name, contents);
  }
  write_text(folder / kIndexName, to_text(index));
}

// Returns what each writer's work returned. If one has failed, all throw.
std::vector<std::string> work_together(ProcessGroup& writers, const std::function<std::string()>& work) {
  constexpr char kDone = '+', kFailed = '-';
  std::string said;
  try {
    said = kDone + work();
  } catch (const std::exception& error) {
    said = kFailed + reason_of(error);
  }
  std::vector<std::string> all = all_gather(writers, said);
  for (std::size_t writer = 0; writer < all.size(); ++writer) {
    if (all[writer].front() == kFailed) {
      fail("rank {}: {}", writer, all[writer].substr(1));
    }
    all[writer].erase(0, 1);
  }
  return all;
}

// The tensors of one of several writers.
CheckpointIndex write_part(const fs::path& folder, std::int64_t step, const Snapshot& snapshot, int writer) {
  if (!fs::exists(folder)) {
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

void add_slices(TensorRecords& to, const TensorRecords& from) {
  for (const auto& [name, record] : from) {
    const auto [found, is_new] = to.emplace(name, record);
    if (!is_new) {
      found->second.slices.insert(found->second.slices.end(), record.slices.begin(), record.slices.end());
    }
  }
}

CheckpointIndex join_parts(const std::vector<std::string>& texts) {
  CheckpointIndex index;
  for (const std::string& text : texts) {
    const CheckpointIndex part = parse_index(text, "a rank's part of the checkpoint", /*is_part=*/true);
    index.step = part.step;
    index.files.insert(part.files.begin(), part.files.end());
    add_slices(index.model, part.model);
    add_slices(index.optimizer, part.optimizer);
  }
  return index;
}

void check_hash(const fs::path& folder, const std::string& name, const CheckpointIndex& index, std::uint64_t found) {
  const auto record = index.files.find(name);
  if (record == index.files.end()) {
    fail("{}: \"files\" does not list {}; the file is corrupt", (folder / kIndexName).string(), name);
  }
  if (record->second.xxh64 != found) {
    fail("{}: expected checksum {:016x}, found {:016x}: the file is corrupt", (folder / name).string(), record->second.xxh64,
         found);
  }
}

// What `part`, which begins at `offset` in the whole, has in common with the slice: of both tensors, or nothing.
std::optional<std::pair<at::Tensor, at::Tensor>> overlap(at::Tensor part, const std::vector<std::int64_t>& offset,
                                                         at::Tensor saved, const Slice& slice) {
  for (std::int64_t d = 0; d < part.dim(); ++d) {
    const std::int64_t begin = std::max(offset[d], slice.offset[d]);
    const std::int64_t count = std::min(offset[d] + part.size(d), slice.offset[d] + slice.shape[d]) - begin;
    if (count <= 0) {
      return std::nullopt;
    }
    part = part.narrow(d, begin - offset[d], count);
    saved = saved.narrow(d, begin - slice.offset[d], count);
  }
  return std::pair(part, saved);
}

ShapeMap shapes_of(const TensorRecords& records) {
  ShapeMap shapes;
  for (const auto& [name, record] : records) {
    shapes[name] = record.shape;
  }
  return shapes;
}

ShapeMap shapes_of(const TensorMap& tensors, const ShardedRows& sharded) {
  ShapeMap shapes;
  for (const auto& [name, tensor] : tensors) {
    shapes[name] = place_of(name, tensor, sharded).first;
  }
  return shapes;
}

// The tensor files of a checkpoint, each opened once.
class TensorFiles {
 public:
  // `is_checked`: by check_files(); else each file is when it is opened.
  TensorFiles(const fs::path& folder, const CheckpointIndex& index, bool is_checked)
      : folder_(folder), index_(index), is_checked_(is_checked) {}

  // Each file says what it has, which must be what the index says. Only then are the sizes believed: the files are as large.
  void check(const std::string& name, const TensorRecord& record) {
    for (const Slice& slice : record.slices) {
      const auto& entries = open(slice.file).entries();
      const auto found = entries.find(name);
      const std::string place = fmt::format("{}: tensor {:?}", (folder_ / slice.file).string(), name);
      if (found == entries.end()) {
        fail("{}: the index of the checkpoint lists this tensor, but the file does not contain it", place);
      }
      if (found->second.dtype != record.dtype || found->second.shape != slice.shape) {
        fail("{}: the index of the checkpoint says {} [{}], but the file has {} [{}]", place, safetensors_dtype(record.dtype),
             fmt::join(slice.shape, ", "), safetensors_dtype(found->second.dtype), fmt::join(found->second.shape, ", "));
      }
    }
  }

  // Fills `part`, which begins at `offset` in the whole.
  void copy(const std::string& name, const TensorRecord& record, const at::Tensor& part,
            const std::vector<std::int64_t>& offset) {
    for (const Slice& slice : record.slices) {
      const at::Tensor saved = open(slice.file).view(name);
      if (const auto common = overlap(part, offset, saved, slice)) {
        ops::copy_weights(common->first, common->second);
        unmap_pages(saved);
      }
    }
  }

 private:
  const SafetensorsFile& open(const std::string& file) {
    if (const auto found = files_.find(file); found != files_.end()) {
      return found->second;
    }
    SafetensorsFile opened(folder_ / file);
    if (!is_checked_) {
      check_hash(folder_, file, index_, opened.xxh64());
    }
    return files_.emplace(file, std::move(opened)).first->second;
  }

  const fs::path& folder_;
  const CheckpointIndex& index_;
  bool is_checked_;
  std::map<std::string, SafetensorsFile> files_;
};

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
  const fs::path unfinished = work_together(writers, [&] { return is_first ? begin_folder(target).string() : ""; }).front();
  const auto write = [&] {
    const auto parts = work_together(writers, [&] { return to_text(write_part(unfinished, step, snapshot, writers.rank())); });
    work_together(writers, [&] {
      if (is_first) {
        CheckpointIndex index = join_parts(parts);
        index.values_json = snapshot.values_json;
        write_texts(unfinished, snapshot, index);
        parse_index(to_text(index), target.string());  // the parts cover every tensor
        finish_folder(unfinished, target);
      }
      return "";
    });
  };
  is_first ? write_or_remove(unfinished, write) : write();
}

CheckpointIndex read_checkpoint_index(const fs::path& step_folder) {
  const fs::path path = step_folder / kIndexName;
  CheckpointIndex index = parse_index(read_file(path, kMaxTextBytes), path.string());
  if (const auto named = step_of(step_folder.filename().string()); named && *named != index.step) {
    fail("{0}: this is the checkpoint of step {1}, but its folder has another name; rename the folder back to step-{1}",
         path.string(), index.step);
  }
  for (const auto& [name, record] : index.files) {
    std::error_code error;
    const std::uint64_t found = fs::file_size(step_folder / name, error);
    if (error) {
      fail("{}: {}", (step_folder / name).string(), error.message());
    }
    if (found != record.bytes) {
      fail("{}: expected {} bytes, found {}: the file was cut short or replaced", (step_folder / name).string(), record.bytes,
           found);
    }
  }
  return index;
}

TensorMap read_checkpoint_model(const fs::path& step_folder) {
  const CheckpointIndex index = read_checkpoint_index(step_folder);
  TensorFiles files(step_folder, index, /*is_checked=*/false);
  TensorMap tensors;
  for (const auto& [name, record] : index.model) {
    files.check(name, record);
    const at::Tensor whole = at::empty(record.shape, record.dtype);
    files.copy(name, record, whole, std::vector<std::int64_t>(record.shape.size()));
    tensors.emplace(name, whole);
  }
  return tensors;
}

void check_files(const fs::path& step_folder, const CheckpointIndex& index, int reader, int readers) {
  std::set<std::string> names = {kConfigName};
  for (const auto& [name, record] : index.files) {
    if (!name.ends_with(".safetensors")) {
      names.insert(name);
    }
  }
  for (const TensorRecords* records : {&index.model, &index.optimizer}) {
    for (const auto& [tensor, record] : *records) {
      for (const Slice& slice : record.slices) {
        names.insert(slice.file);
      }
    }
  }
  int number = 0;
  for (const std::string& name : names) {
    if (number++ % readers == reader) {
      check_hash(step_folder, name, index, xxh64_of_file(MappedFile(step_folder / name)));
    }
  }
}

void copy_tensors(const fs::path& step_folder, const CheckpointIndex& index, const Snapshot& into) {
  const c10::NoGradGuard no_grad;
  TensorFiles files(step_folder, index, /*is_checked=*/true);
  const auto copy = [&](const TensorRecords& records, const TensorMap& tensors) {
    for (const auto& [name, tensor] : tensors) {
      files.check(name, records.at(name));
      files.copy(name, records.at(name), tensor, place_of(name, tensor, into.sharded).second);
    }
  };
  require_same_shapes(shapes_of(index.model), shapes_of(into.model, into.sharded), step_folder.string() + ", model");
  if (!into.optimizer.empty()) {
    require_same_shapes(shapes_of(index.optimizer), shapes_of(into.optimizer, into.sharded),
                        step_folder.string() + ", optimizer");
    copy(index.optimizer, into.optimizer);
  }
  copy(index.model, into.model);
}

}  // namespace rhea
