#include "rhea/checkpoint/safetensors.h"

#include "rhea/checkpoint/host_memory.h"
#include "rhea/checkpoint/mapped_pages.h"
#include "rhea/core/error.h"
#include "rhea/core/files.h"
#include "rhea/core/hash.h"
#include "rhea/core/json_string.h"
#include "rhea/core/json_view.h"

#include <ATen/ops/empty.h>
#include <ATen/ops/from_blob.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <bit>
#include <cstring>
#include <tuple>
#include <utility>

namespace rhea {
namespace {

constexpr std::uint64_t kMaxHeaderBytes = 100'000'000;  // the limit of the reference implementation

using Dtype = std::pair<at::ScalarType, std::string_view>;
using Entry = SafetensorsFile::Entry;

constexpr std::array<Dtype, 11> kDtypes = {{
    {at::kDouble, "F64"},
    {at::kFloat, "F32"},
    {at::kHalf, "F16"},
    {at::kBFloat16, "BF16"},
    {at::kFloat8_e4m3fn, "F8_E4M3"},
    {at::kLong, "I64"},
    {at::kInt, "I32"},
    {at::kShort, "I16"},
    {at::kChar, "I8"},
    {at::kByte, "U8"},
    {at::kBool, "BOOL"},
}};

std::string header_of(const std::vector<NamedTensor>& tensors) {
  std::string header = R"({"__metadata__":{"format":"pt"})";  // transformers asks for it
  std::uint64_t offset = 0;
  for (const auto& [name, tensor] : tensors) {
    const std::uint64_t end = offset + tensor.nbytes();
    header += ',';
    append_json_string(name, header);
    header += fmt::format(R"(:{{"dtype":"{}","shape":[{}],"data_offsets":[{},{}]}})", safetensors_dtype(tensor.scalar_type()),
                          fmt::join(tensor.sizes(), ","), offset, end);
    offset = end;
  }
  header += '}';
  header.resize((header.size() + 7) / 8 * 8, ' ');
  return header;
}

Entry parse_entry(const JsonView& tensor, std::uint64_t data_bytes) {
  Entry entry{.dtype = scalar_type_of(tensor["dtype"]), .shape = tensor["shape"].shape()};
  const auto offsets = tensor["data_offsets"].shape();
  if (offsets.size() != 2 || offsets[0] > offsets[1]) {
    tensor.refuse("expected \"data_offsets\" [begin, end] with begin <= end, found [{}]", fmt::join(offsets, ", "));
  }
  if (static_cast<std::uint64_t>(offsets[1]) > data_bytes) {
    tensor.refuse("its data end at byte {}, but the file has only {}: it was cut short", offsets[1], data_bytes);
  }
  entry.begin = static_cast<std::uint64_t>(offsets[0]);
  entry.end = static_cast<std::uint64_t>(offsets[1]);
  const auto elements = checked_numel(entry.shape);
  std::uint64_t bytes = 0;
  if (!elements || __builtin_mul_overflow(*elements, c10::elementSize(entry.dtype), &bytes) || bytes != entry.end - entry.begin) {
    tensor.refuse("shape [{}] of {} needs {} bytes, but \"data_offsets\" has {}", fmt::join(entry.shape, ", "),
                  safetensors_dtype(entry.dtype), elements ? fmt::to_string(bytes) : "more than 2^63", entry.end - entry.begin);
  }
  return entry;
}

// Every byte of the data belongs to exactly one tensor.
void check_ranges(const std::map<std::string, Entry>& entries, std::uint64_t data_bytes, const std::string& path) {
  std::vector<std::tuple<std::uint64_t, std::uint64_t, std::string_view>> ranges;
  for (const auto& [name, entry] : entries) {
    ranges.emplace_back(entry.begin, entry.end, name);
  }
  std::sort(ranges.begin(), ranges.end());
  std::uint64_t offset = 0;
  for (const auto& [begin, end, name] : ranges) {
    if (begin != offset) {
      fail("{}: the data of tensor {:?} begins at byte {}; expected byte {}, right after the previous tensor", path, name, begin,
           offset);
    }
    offset = end;
  }
  if (offset != data_bytes) {
    fail("{}: the tensors take {} bytes, but the file has {} bytes of data: it was cut short, or something was appended", path,
         offset, data_bytes);
  }
}

std::string_view text_of(const MappedFile& file) {
  return {reinterpret_cast<const char*>(file.bytes().data()), file.bytes().size()};
}

}  // namespace

std::string_view safetensors_dtype(at::ScalarType type) {
  const auto* found = std::ranges::find(kDtypes, type, &Dtype::first);
  if (found == kDtypes.end()) {
    fail("safetensors files cannot hold tensors of dtype {}", c10::toString(type));
  }
  return found->second;
}

at::ScalarType scalar_type_of(const JsonView& safetensors_dtype) {
  const auto* found = std::ranges::find(kDtypes, safetensors_dtype.string(), &Dtype::second);
  if (found == kDtypes.end()) {
    safetensors_dtype.refuse("expected a dtype of F64, F32, F16, BF16, F8_E4M3, I64, I32, I16, I8, U8 or BOOL, found {:?}",
                             safetensors_dtype.string());
  }
  return found->first;
}

std::optional<std::uint64_t> checked_numel(std::span<const std::int64_t> shape) {
  std::int64_t product = 1;
  for (const std::int64_t size : shape) {
    if (__builtin_mul_overflow(product, std::max<std::int64_t>(size, 1), &product)) {
      return std::nullopt;
    }
  }
  return std::ranges::count(shape, 0) == 0 ? static_cast<std::uint64_t>(product) : 0;
}

FileRecord write_safetensors(const std::filesystem::path& path, std::vector<NamedTensor> tensors) {
  return stream_safetensors(path, std::move(tensors), &NamedTensor::tensor);
}

FileRecord stream_safetensors(const std::filesystem::path& path, std::vector<NamedTensor> tensors,
                              const std::function<at::Tensor(const NamedTensor&)>& values_of) {
  std::sort(tensors.begin(), tensors.end(), [](const NamedTensor& a, const NamedTensor& b) {
    return std::pair(b.tensor.element_size(), std::string_view(a.name)) <
           std::pair(a.tensor.element_size(), std::string_view(b.name));
  });
  FileWriter file(path);
  FileRecord record;
  Xxh64 hash;
  const auto write = [&](const void* data, std::size_t bytes) {
    constexpr std::size_t kChunkBytes = std::size_t{1} << 20;  // small enough to be hashed and written from the cache
    for (std::size_t done = 0; done < bytes; done += kChunkBytes) {
      const char* chunk = static_cast<const char*>(data) + done;
      const std::size_t size = std::min(bytes - done, kChunkBytes);
      hash.update(chunk, size);
      file.write(chunk, size);
    }
    record.bytes += bytes;
  };
  const std::string header = header_of(tensors);
  const std::uint64_t length = header.size();
  if (length > kMaxHeaderBytes) {
    fail("{}: a header has at most {} bytes, but these {} tensors need {}", path.string(), kMaxHeaderBytes, tensors.size(),
         length);
  }
  write(&length, sizeof length);
  write(header.data(), header.size());
  for (const NamedTensor& tensor : tensors) {
    const at::Tensor values = values_of(tensor).detach().contiguous().view(-1);
    if (values.nbytes() != tensor.tensor.nbytes()) {
      fail("{}: {} has {} bytes, but the header says {}", path.string(), tensor.name, values.nbytes(), tensor.tensor.nbytes());
    }
    for (const at::Tensor& piece : values.split(kWrittenPieceBytes / values.element_size())) {
      const at::Tensor bytes = piece.cpu();
      write(bytes.const_data_ptr(), bytes.nbytes());
    }
  }
  file.close();
  record.xxh64 = hash.digest();
  return record;
}

SafetensorsFile::SafetensorsFile(const std::filesystem::path& path)
    : path_(path), file_(std::make_shared<const MappedFile>(path)) {
  const std::string name = path.string();
  const std::string_view bytes = text_of(*file_);
  std::uint64_t length = 0;
  if (bytes.size() < sizeof length) {
    fail("{}: expected a safetensors file, found only {} bytes", name, bytes.size());
  }
  std::memcpy(&length, bytes.data(), sizeof length);
  const std::uint64_t available = bytes.size() - sizeof length;
  if (length > std::min(available, kMaxHeaderBytes)) {
    fail("{}: expected a header of at most {} bytes, found {}: the file was cut short, or is not a safetensors file", name,
         std::min(available, kMaxHeaderBytes), length);
  }
  data_start_ = sizeof length + length;
  std::string text(bytes.substr(sizeof length, length));
  JsonParser parser;
  const JsonView header = parser.parse(name, text);
  header.refuse_repeated_names();
  for (const auto& [key, value] : header.fields()) {
    if (key != "__metadata__") {
      entries_.emplace(key, parse_entry(value, available - length));
      continue;
    }
    for (const auto& [field, content] : value.fields()) {
      metadata_.emplace(field, content.string());
    }
  }
  check_ranges(entries_, available - length, name);
}

SafetensorsFile::SafetensorsFile(SafetensorsFile&&) noexcept = default;
SafetensorsFile::~SafetensorsFile() = default;

const Entry& SafetensorsFile::find(const std::string& name) const {
  const auto found = entries_.find(name);
  if (found == entries_.end()) {
    fail("{}: there is no tensor {:?} among the {} in this file", path_.string(), name, entries_.size());
  }
  return found->second;
}

at::Tensor SafetensorsFile::load(const std::string& name) const {
  const Entry& entry = find(name);
  at::Tensor tensor = at::empty(entry.shape, entry.dtype);
  if (entry.end > entry.begin) {
    std::memcpy(tensor.mutable_data_ptr(), file_->bytes().data() + data_start_ + entry.begin, entry.end - entry.begin);
  }
  return tensor;
}

at::Tensor SafetensorsFile::view(const std::string& name) const {
  const Entry& entry = find(name);
  const std::byte* data = file_->bytes().data() + data_start_ + entry.begin;
  if (entry.end == entry.begin || std::bit_cast<std::uintptr_t>(data) % c10::elementSize(entry.dtype) != 0) {
    return load(name);
  }
  return at::from_blob(const_cast<std::byte*>(data), entry.shape, [file = file_](void*) {}, entry.dtype);
}

std::uint64_t SafetensorsFile::xxh64() const {
  return xxh64_of_file(*file_);
}

}  // namespace rhea
