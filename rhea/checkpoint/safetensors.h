// Reading and writing safetensors files, without their library.
//
// Format: u64 little endian n; n bytes of JSON {"name": {"dtype", "shape", "data_offsets": [begin, end)}, ...,
// "__metadata__": {string: string}}; then the tensors' bytes, row-major, little endian, without gaps.
// Dtypes: F64 F32 F16 BF16 I64 I32 I16 I8 U8 BOOL.
#pragma once

#include "rhea/optim/named_tensor.h"

#include <cstdint>
#include <filesystem>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace rhea {

class JsonView;
class MappedFile;

// "F32" and the like. Throws Error for a dtype that the format does not have.
std::string_view safetensors_dtype(at::ScalarType type);
at::ScalarType scalar_type_of(const JsonView& safetensors_dtype);

// Elements of a shape that comes from a file (sizes >= 0); none if they do not fit into 63 bits. A size of 0 does not hide an
// overflow: strides are computed from the other sizes.
std::optional<std::uint64_t> checked_numel(std::span<const std::int64_t> shape);

struct FileRecord {
  std::uint64_t bytes = 0;
  std::uint64_t xxh64 = 0;  // of the whole file
};

// Writes and fsyncs the file. The tensors' names differ; any device and any strides will do, and one tensor at a time is copied
// to the host. They are sorted by element size, largest first, then by name, so that each is aligned. Throws Error.
FileRecord write_safetensors(const std::filesystem::path& path, std::vector<NamedTensor> tensors);

// The same for tensors that are never in memory together. They give only shapes and dtypes, and may be on the meta device.
// values_of() returns the values of each when it is its turn.
FileRecord stream_safetensors(const std::filesystem::path& path, std::vector<NamedTensor> tensors,
                              const std::function<at::Tensor(const NamedTensor&)>& values_of);

// A mapped file with a valid header: every shape fits its byte range, and the ranges cover the file without gaps or overlap.
// load() reads the data.
class SafetensorsFile {
 public:
  struct Entry {
    at::ScalarType dtype = at::kFloat;
    std::vector<std::int64_t> shape;
    std::uint64_t begin = 0, end = 0;  // bytes, from the start of the data
  };

  // Throws Error naming file, tensor, what was expected and what was found.
  explicit SafetensorsFile(const std::filesystem::path& path);
  SafetensorsFile(SafetensorsFile&&) noexcept;
  ~SafetensorsFile();

  const std::map<std::string, Entry>& entries() const { return entries_; }
  const std::map<std::string, std::string>& metadata() const { return metadata_; }

  // A copy on the host. Throws Error if there is no such tensor.
  at::Tensor load(const std::string& name) const;
  // The mapped file itself, which stays mapped as long as the tensor is in use, or a copy where the data are not aligned for
  // their dtype. Never write to it.
  at::Tensor view(const std::string& name) const;
  // Returns where the tensor's bytes begin in the file.
  std::uint64_t offset_of(const std::string& name) const { return data_start_ + find(name).begin; }

  // Of the whole file. Reads all of it.
  std::uint64_t xxh64() const;

 private:
  const Entry& find(const std::string& name) const;

  std::filesystem::path path_;
  std::shared_ptr<const MappedFile> file_;
  std::uint64_t data_start_ = 0;  // bytes, from the start of the file
  std::map<std::string, Entry> entries_;
  std::map<std::string, std::string> metadata_;
};

}  // namespace rhea
