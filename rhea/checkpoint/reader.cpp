#include "rhea/checkpoint/reader.h"

#include "rhea/checkpoint/mapped_pages.h"
#include "rhea/checkpoint/safetensors.h"
#include "rhea/checkpoint/shard_place.h"
#include "rhea/checkpoint/step_folders.h"
#include "rhea/checkpoint/write_folder.h"
#include "rhea/core/error.h"
#include "rhea/core/files.h"
#include "rhea/core/storage.h"
#include "rhea/core/text.h"
#include "rhea/ops/stochastic_rounding.h"

#include <ATen/ops/aminmax.h>
#include <ATen/ops/empty.h>
#include <c10/core/GradMode.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cmath>
#include <system_error>
#include <utility>

namespace rhea {
namespace {

namespace fs = std::filesystem;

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

// Copies the elements that `saved` has in common with `part`, which begins at `offset` in the full tensor.
void copy_overlap(at::Tensor part, const std::vector<std::int64_t>& offset, at::Tensor saved, const Slice& slice) {
  for (std::int64_t d = 0; d < part.dim(); ++d) {
    const std::int64_t begin = std::max(offset[d], slice.offset[d]);
    const std::int64_t count = std::min(offset[d] + part.size(d), slice.offset[d] + slice.shape[d]) - begin;
    part = part.narrow(d, begin - offset[d], count);
    saved = saved.narrow(d, begin - slice.offset[d], count);
  }
  ops::copy_weights(part, saved);
}

ShapeMap shapes_of(const SavedTensors& records) {
  ShapeMap shapes;
  for (const auto& [name, record] : records) {
    shapes[name] = record.shape;
  }
  return shapes;
}

ShapeMap shapes_of(const TensorMap& tensors, const Snapshot& snapshot) {
  ShapeMap shapes;
  for (const auto& [name, tensor] : tensors) {
    shapes[name] = place_of(name, tensor, snapshot).full_shape;
  }
  return shapes;
}

// The tensor files of a checkpoint, each opened once.
class TensorFiles {
 public:
  // `is_checked`: by check_files(); else each file is when it is opened.
  TensorFiles(fs::path folder, const CheckpointIndex& index, bool is_checked)
      : folder_(std::move(folder)), index_(&index), is_checked_(is_checked) {}

  // Each file says what it has, which must be what the index says. Only then are the sizes believed: the files are as large.
  void check(const std::string& name, const SavedTensor& record, const Slice& slice) {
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

  // Fills `part`, which begins at `offset` in the full tensor.
  void copy(const std::string& name, const SavedTensor& record, const at::Tensor& part, const std::vector<std::int64_t>& offset) {
    for (const Slice* slice : slices_of_part(record, {.file = {}, .offset = offset, .shape = part.sizes().vec()})) {
      check(name, record, *slice);
      const at::Tensor saved = open(slice->file).view(name);
      copy_overlap(part, offset, saved, *slice);
      unmap_pages(saved);
    }
  }

  at::Tensor read_whole(const std::string& name, const SavedTensor& record) {
    for (const Slice& slice : *record.slices) {
      check(name, record, slice);
    }
    at::Tensor whole = at::empty(record.shape, record.dtype);
    copy(name, record, whole, std::vector<std::int64_t>(record.shape.size()));
    return whole;
  }

 private:
  const SafetensorsFile& open(const std::string& file) {
    if (const auto found = files_.find(file); found != files_.end()) {
      return found->second;
    }
    SafetensorsFile opened(folder_ / file);
    if (!is_checked_) {
      check_hash(folder_, file, *index_, opened.xxh64());
    }
    return files_.emplace(file, std::move(opened)).first->second;
  }

  fs::path folder_;
  const CheckpointIndex* index_;
  bool is_checked_;
  std::map<std::string, SafetensorsFile> files_;
};

bool has_finite_values(const at::Tensor& tensor) {
  const auto [least, most] = at::aminmax(tensor);
  return std::isfinite(least.item<double>()) && std::isfinite(most.item<double>());
}

at::Tensor converted_weights(const std::string& name, const at::Tensor& saved, at::ScalarType dtype) {
  if (saved.scalar_type() == dtype) {
    return saved;
  }
  at::Tensor converted = saved.to(dtype);
  if (saved.numel() > 0 && !has_finite_values(converted) && has_finite_values(saved)) {
    fail_usage("{} has values that are too large for {}: choose a type with a wider range", name, safetensors_dtype(dtype));
  }
  return converted;
}

// Returns the text files, and the files of the tensors that the index lists.
std::set<std::string> files_in_use(const CheckpointIndex& index) {
  std::set<std::string> names = {kConfigName};
  for (const auto& [name, record] : index.files) {
    if (!name.ends_with(".safetensors")) {
      names.insert(name);
    }
  }
  std::set<SharedSlices> lists;
  for (const SavedTensors* tensors : {&index.model, &index.optimizer}) {
    for (const auto& [name, tensor] : *tensors) {
      lists.insert(tensor.slices);
    }
  }
  for (const SharedSlices& slices : lists) {
    for (const Slice& slice : *slices) {
      names.insert(slice.file);
    }
  }
  return names;
}

std::uint64_t size_of_listed_file(const fs::path& path) {
  std::uint64_t bytes = 0;
  retry_storage([&] {
    std::error_code error;
    bytes = fs::file_size(path, error);
    if (error == std::errc::not_supported) {
      fail("{}: not a regular file", path.string());
    }
    if (error) {
      fail_io(error.value(), fmt::format("{}: {}", path.string(), error.message()));
    }
  });
  return bytes;
}

// Returns R for "SECTION-rankR-...", else 0. Never negative.
int writer_of_file(std::string_view name) {
  constexpr std::string_view kMark = "-rank";
  const std::size_t mark = name.find(kMark);
  if (mark == std::string_view::npos) {
    return 0;
  }
  name.remove_prefix(mark + kMark.size());
  return parse_number<int>(name.substr(0, name.find('-'))).value_or(0);
}

}  // namespace

CheckpointIndex read_checkpoint_index(const fs::path& step_folder) {
  const fs::path path = step_folder / kIndexName;
  CheckpointIndex index = parse_index(read_file(path, kMaxIndexBytes), path.string());
  if (const auto named = step_of(step_folder.filename().string()); named && *named != index.step) {
    fail("{0}: this is the checkpoint of step {1}, but its folder has another name; rename the folder back to step-{1}",
         path.string(), index.step);
  }
  return index;
}

CheckpointIndex read_complete_index(const fs::path& step_folder) {
  CheckpointIndex index = read_checkpoint_index(step_folder);
  for (const auto& [name, record] : index.files) {
    const std::uint64_t found = size_of_listed_file(step_folder / name);
    if (found != record.bytes) {
      fail("{}: expected {} bytes, found {}: the file was cut short or replaced", (step_folder / name).string(), record.bytes,
           found);
    }
  }
  return index;
}

std::string why_incomplete(const fs::path& step_folder) {
  try {
    read_complete_index(step_folder);
    return "";
  } catch (const InputError& error) {
    return error.what();
  }
}

TensorMap read_checkpoint_model(const fs::path& step_folder) {
  const CheckpointIndex index = read_complete_index(step_folder);
  TensorFiles files(step_folder, index, /*is_checked=*/false);
  TensorMap tensors;
  for (const auto& [name, record] : index.model) {
    tensors.emplace(name, files.read_whole(name, record));
  }
  return tensors;
}

std::function<at::Tensor(const std::string&)> open_checkpoint_model(const fs::path& step_folder) {
  struct Opened {
    explicit Opened(fs::path path)
        : folder(std::move(path)), index(read_complete_index(folder)), files(folder, index, /*is_checked=*/false) {}

    fs::path folder;
    CheckpointIndex index;
    TensorFiles files;
  };
  return [opened = std::make_shared<Opened>(step_folder)](const std::string& name) {
    return opened->files.read_whole(name, opened->index.model.at(name));
  };
}

void write_checkpoint_model(const fs::path& step_folder, const fs::path& file, std::optional<at::ScalarType> dtype) {
  const CheckpointIndex index = read_complete_index(step_folder);
  TensorFiles files(step_folder, index, /*is_checked=*/false);
  std::vector<NamedTensor> shapes;
  for (const auto& [name, record] : index.model) {
    const at::ScalarType written = at::isFloatingType(record.dtype) ? dtype.value_or(record.dtype) : record.dtype;
    shapes.push_back({name, at::empty(record.shape, at::TensorOptions(written).device(at::kMeta))});
  }
  const auto values_of = [&](const NamedTensor& shape) {
    return converted_weights(shape.name, files.read_whole(shape.name, index.model.at(shape.name)), shape.tensor.scalar_type());
  };
  write_whole_file(file, [&](const fs::path& unfinished) { stream_safetensors(unfinished, shapes, values_of); });
}

void check_files(const fs::path& step_folder, const CheckpointIndex& index, int reader, int readers) {
  const std::set<std::string> names = files_in_use(index);
  const int last_writer = writer_of_file(std::ranges::max(names, {}, writer_of_file));
  int number = 0;
  for (const std::string& name : names) {
    const int owner = last_writer == readers - 1 ? writer_of_file(name) : number % readers;
    ++number;
    if (owner == reader) {
      check_hash(step_folder, name, index, xxh64_of_file(MappedFile(step_folder / name)));
    }
  }
}

void copy_tensors(const fs::path& step_folder, const CheckpointIndex& index, const Snapshot& into) {
  const c10::NoGradGuard no_grad;
  TensorFiles files(step_folder, index, /*is_checked=*/true);
  const auto copy = [&](const SavedTensors& records, const TensorMap& tensors) {
    for (const auto& [name, tensor] : tensors) {
      files.copy(name, records.at(name), tensor, place_of(name, tensor, into).offset);
    }
  };
  require_same_shapes(shapes_of(index.model), shapes_of(into.model, into), step_folder.string() + ", model");
  if (!into.optimizer.empty()) {
    require_same_shapes(shapes_of(index.optimizer), shapes_of(into.optimizer, into), step_folder.string() + ", optimizer");
    copy(index.optimizer, into.optimizer);
  }
  copy(index.model, into.model);
}

}  // namespace rhea
