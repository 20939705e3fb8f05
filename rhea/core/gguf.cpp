#include "rhea/core/gguf.h"

#include "rhea/core/files.h"
#include "rhea/core/ggml_decode.h"
#include "rhea/core/storage.h"
#include "rhea/core/text.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <bit>
#include <cstring>
#include <optional>
#include <string_view>
#include <utility>

namespace rhea {
namespace {

constexpr std::string_view kMagic = "GGUF";

// Bytes of a value of fixed size; 0 for strings, arrays and unknown types.
std::size_t size_of(GgufValueType type) {
  switch (type) {
    case GgufValueType::kU8:
    case GgufValueType::kI8:
    case GgufValueType::kBool: return 1;
    case GgufValueType::kU16:
    case GgufValueType::kI16: return 2;
    case GgufValueType::kU32:
    case GgufValueType::kI32:
    case GgufValueType::kF32: return 4;
    case GgufValueType::kU64:
    case GgufValueType::kI64:
    case GgufValueType::kF64: return 8;
    case GgufValueType::kString:
    case GgufValueType::kArray: break;
  }
  return 0;
}

bool is_integer(GgufValueType type) {
  return size_of(type) > 0 && type != GgufValueType::kF32 && type != GgufValueType::kF64 && type != GgufValueType::kBool;
}

bool is_number(GgufValueType type) {
  return size_of(type) > 0 && type != GgufValueType::kBool;
}

// Nothing in the file is aligned for certain.
template <class T>
T load(const std::byte* from) {
  T value;
  std::memcpy(&value, from, sizeof value);
  return value;
}

// An unsigned value beyond 63 bits becomes negative: no size or id is that large, and whoever reads it checks its range.
std::int64_t integer_at(const std::byte* from, GgufValueType type) {
  switch (type) {
    case GgufValueType::kU8: return load<std::uint8_t>(from);
    case GgufValueType::kI8: return load<std::int8_t>(from);
    case GgufValueType::kU16: return load<std::uint16_t>(from);
    case GgufValueType::kI16: return load<std::int16_t>(from);
    case GgufValueType::kU32: return load<std::uint32_t>(from);
    case GgufValueType::kI32: return load<std::int32_t>(from);
    default: return load<std::int64_t>(from);
  }
}

double number_at(const std::byte* from, GgufValueType type) {
  switch (type) {
    case GgufValueType::kF32: return load<float>(from);
    case GgufValueType::kF64: return load<double>(from);
    default: return static_cast<double>(integer_at(from, type));
  }
}

std::string_view text_of(std::span<const std::byte> bytes) {
  return {reinterpret_cast<const char*>(bytes.data()), bytes.size()};
}

struct SplitName {
  std::string stem;
  int number = 0, count = 0;

  std::string path_of(int part) const { return fmt::format("{}-{:05}-of-{:05}.gguf", stem, part, count); }
};

std::optional<SplitName> parse_split_name(std::string_view path) {
  constexpr std::string_view kForm = "-NNNNN-of-CCCCC.gguf";
  constexpr std::size_t kDigits = 5;
  if (path.size() < kForm.size()) {
    return std::nullopt;
  }
  const std::size_t stem = path.size() - kForm.size();
  const auto field = [&](char mark) { return parse_number<int>(path.substr(stem + kForm.find(mark), kDigits)).value_or(0); };
  const SplitName name{.stem = std::string(path.substr(0, stem)), .number = field('N'), .count = field('C')};
  return name.number >= 1 && name.number <= name.count && name.path_of(name.number) == path ? std::optional(name) : std::nullopt;
}

}  // namespace

// Reads front to back. Whatever goes beyond the end of the file is refused, so no count in it can cost more than the file has.
class GgufReader {
 public:
  GgufReader(const std::string& file, std::span<const std::byte> bytes) : file_(file), bytes_(bytes) {}

  std::span<const std::byte> take(std::uint64_t count, std::string_view what) {
    if (count > bytes_.size() - at_) {
      is_exhausted_ = true;
      fail("{}: the file ends in the middle of {}: it was cut short or is corrupt", file_, what);
    }
    const auto taken = bytes_.subspan(at_, count);
    at_ += count;
    return taken;
  }

  template <class T>
  T take(std::string_view what) {
    return load<T>(take(sizeof(T), what).data());
  }

  std::string_view take_string(std::string_view what) { return text_of(take(take<std::uint64_t>(what), what)); }

  std::pair<std::string_view, GgufValue> take_entry() {
    GgufValue value;
    value.file_ = &file_;
    value.key_ = take_string("its metadata");
    value.type_ = value.element_type_ = static_cast<GgufValueType>(take<std::uint32_t>(value.key_));
    if (value.is_array()) {
      value.element_type_ = static_cast<GgufValueType>(take<std::uint32_t>(value.key_));
      value.count_ = take<std::uint64_t>(value.key_);
    }
    value.data_ = value.element_type_ == GgufValueType::kString ? take_strings(value) : take_numbers(value);
    return {value.key_, value};
  }

  std::size_t position() const { return at_; }
  bool is_exhausted() const { return is_exhausted_; }  // a read failed for lack of bytes

 private:
  std::span<const std::byte> take_strings(const GgufValue& value) {
    const std::size_t begin = at_;
    for (std::size_t i = 0; i < value.count_; ++i) {
      take_string(value.key_);
    }
    return bytes_.subspan(begin, at_ - begin);
  }

  std::span<const std::byte> take_numbers(const GgufValue& value) {
    const std::size_t size = size_of(value.element_type_);
    if (size == 0) {
      value.refuse("values of type {} are not supported", static_cast<std::uint32_t>(value.element_type_));
    }
    if (value.count_ > bytes_.size() / size) {
      is_exhausted_ = true;
      value.refuse("{} values do not fit into the file: it is corrupt", value.count_);
    }
    return take(value.count_ * size, value.key_);
  }

  const std::string& file_;
  std::span<const std::byte> bytes_;
  std::size_t at_ = 0;
  bool is_exhausted_ = false;
};

void GgufValue::require(bool is_right, std::string_view expected) const {
  if (is_array() || !is_right) {
    refuse("expected {}", expected);
  }
}

void GgufValue::require_array(bool is_right, std::string_view expected) const {
  if (!is_array() || (!is_right && count_ > 0)) {
    refuse("expected an array of {}", expected);
  }
}

std::string_view GgufValue::string() const {
  require(element_type_ == GgufValueType::kString, "a string");
  return text_of(data_.subspan(sizeof(std::uint64_t)));
}

std::int64_t GgufValue::integer(std::int64_t least, std::int64_t most) const {
  require(is_integer(element_type_), "an integer");
  const std::int64_t value = integer_at(data_.data(), element_type_);
  if (value < least || value > most) {
    refuse("{} is not from {} to {}", value, least, most);
  }
  return value;
}

double GgufValue::number() const {
  require(is_number(element_type_), "a number");
  return number_at(data_.data(), element_type_);
}

bool GgufValue::boolean() const {
  require(element_type_ == GgufValueType::kBool, "true or false");
  return data_[0] != std::byte{0};
}

std::vector<std::string_view> GgufValue::strings() const {
  require_array(element_type_ == GgufValueType::kString, "strings");
  std::vector<std::string_view> result;
  result.reserve(count_);
  for (std::span<const std::byte> rest = data_; !rest.empty();) {
    const auto length = load<std::uint64_t>(rest.data());
    result.push_back(text_of(rest.subspan(sizeof length, length)));
    rest = rest.subspan(sizeof length + length);
  }
  return result;
}

std::vector<std::int64_t> GgufValue::integers() const {
  require_array(is_integer(element_type_), "integers");
  std::vector<std::int64_t> result(count_);
  for (std::size_t i = 0; i < count_; ++i) {
    result[i] = integer_at(data_.data() + i * size_of(element_type_), element_type_);
  }
  return result;
}

std::vector<double> GgufValue::numbers() const {
  require_array(is_number(element_type_), "numbers");
  std::vector<double> result(count_);
  for (std::size_t i = 0; i < count_; ++i) {
    result[i] = number_at(data_.data() + i * size_of(element_type_), element_type_);
  }
  return result;
}

std::vector<bool> GgufValue::booleans() const {
  require_array(element_type_ == GgufValueType::kBool, "booleans");
  std::vector<bool> result(count_);
  std::transform(data_.begin(), data_.end(), result.begin(), [](std::byte each) { return each != std::byte{0}; });
  return result;
}

namespace {

// What a tensor's header says; the bytes are known only when all headers have been read.
struct TensorHeader {
  std::string_view name;
  GgufTensor tensor;
  std::uint64_t offset = 0, bytes = 0;
};

std::string name_of_unsupported(GgmlType type) {
  constexpr std::pair<std::uint32_t, std::string_view> kNames[] = {
      {9, "Q8_1"},   {15, "Q8_K"},  {16, "IQ2_XXS"}, {17, "IQ2_XS"}, {18, "IQ3_XXS"}, {19, "IQ1_S"},
      {22, "IQ2_S"}, {24, "I8"},    {25, "I16"},     {26, "I32"},    {27, "I64"},     {28, "F64"},
      {29, "IQ1_M"}, {34, "TQ1_0"}, {35, "TQ2_0"},   {40, "NVFP4"},  {41, "Q1_0"}};
  const auto number = static_cast<std::uint32_t>(type);
  const auto* found = std::ranges::find(kNames, number, [](const auto& entry) { return entry.first; });
  return found != std::end(kNames) ? std::string(found->second) : fmt::format("ggml's type {}", number);
}

// Throws if the number of bytes does not fit into 63 bits.
std::uint64_t bytes_of(const std::string& file, std::string_view name, const GgufTensor& tensor) {
  const GgmlBlock block = ggml_block(tensor.type).elements > 0 ? ggml_block(tensor.type) : decoded_block(tensor.type);
  if (block.elements == 0) {
    fail("{}: tensor {}: its number format ({}) is not supported; use a file in Q2_K to Q8_0, IQ3_S, IQ4, F16, BF16 or F32", file,
         name, name_of_unsupported(tensor.type));
  }
  const std::int64_t inner = tensor.shape.back();
  if (inner % block.elements != 0) {
    fail("{}: tensor {}: rows of {} numbers cannot be {}, which has blocks of {}", file, name, inner, block.name, block.elements);
  }
  std::int64_t bytes = block.bytes;
  bool fits = !__builtin_mul_overflow(bytes, inner / block.elements, &bytes);
  for (std::size_t i = 0; i + 1 < tensor.shape.size(); ++i) {
    fits = fits && !__builtin_mul_overflow(bytes, tensor.shape[i], &bytes);
  }
  if (!fits) {
    fail("{}: tensor {}: its shape [{}] is larger than any memory", file, name, fmt::join(tensor.shape, ", "));
  }
  return static_cast<std::uint64_t>(bytes);
}

TensorHeader take_tensor(GgufReader& reader, const std::string& file) {
  constexpr std::uint32_t kMaxDimensions = 4;  // ggml's
  TensorHeader header;
  header.name = reader.take_string("its list of tensors");
  const auto dimensions = reader.take<std::uint32_t>(header.name);
  if (dimensions < 1 || dimensions > kMaxDimensions) {
    fail("{}: tensor {}: {} dimensions; there can be 1 to {}", file, header.name, dimensions, kMaxDimensions);
  }
  for (std::uint32_t i = 0; i < dimensions; ++i) {
    const auto size = reader.take<std::int64_t>(header.name);
    if (size < 1) {
      fail("{}: tensor {}: a size of {} is not possible", file, header.name, size);
    }
    header.tensor.shape.insert(header.tensor.shape.begin(), size);
  }
  header.tensor.type = static_cast<GgmlType>(reader.take<std::uint32_t>(header.name));
  header.offset = reader.take<std::uint64_t>(header.name);
  header.bytes = bytes_of(file, header.name, header.tensor);
  return header;
}

void check_version(const std::string& file, std::uint32_t version) {
  const std::uint32_t swapped = __builtin_bswap32(version);
  if (swapped == 2 || swapped == 3) {
    fail("{}: this GGUF file is for big-endian machines; use the ordinary one", file);
  }
  if (version < 2 || version > 3) {
    fail("{}: GGUF version {} is not supported, only 2 and 3 are; convert the model again with a current llama.cpp", file,
         version);
  }
}

std::size_t alignment_of(const GgufFile& file) {
  const GgufValue* value = file.find("general.alignment");
  if (value == nullptr) {
    return 32;
  }
  const auto alignment = static_cast<std::size_t>(value->integer(1, 1 << 30));
  if (!std::has_single_bit(alignment)) {
    value->refuse("{} is not a power of two", alignment);
  }
  return alignment;
}

struct GgufHeader {
  std::map<std::string_view, GgufValue> metadata;
  std::vector<TensorHeader> tensors;
};

void require_magic(const std::string& file, std::string_view bytes) {
  if (!bytes.starts_with(kMagic)) {
    fail("{}: not a GGUF file", file);
  }
}

GgufHeader take_header(GgufReader& reader, const std::string& file) {
  require_magic(file, text_of(reader.take(kMagic.size(), "its header")));
  check_version(file, reader.take<std::uint32_t>("its header"));
  const auto tensor_count = reader.take<std::uint64_t>("its header"), key_count = reader.take<std::uint64_t>("its header");
  GgufHeader header;
  for (std::uint64_t i = 0; i < key_count; ++i) {
    if (const auto [entry, is_new] = header.metadata.insert(reader.take_entry()); !is_new) {
      entry->second.refuse("the file has this key twice");
    }
  }
  for (std::uint64_t i = 0; i < tensor_count; ++i) {
    header.tensors.push_back(take_tensor(reader, file));
  }
  return header;
}

constexpr std::int64_t kLargestSplitValue = 1 << 30;

void require_split_value(const GgufFile& part, std::string_view key, std::size_t expected) {
  const std::int64_t found = part[key].integer(0, kLargestSplitValue);
  if (std::cmp_not_equal(found, expected)) {
    part[key].refuse("expected {}, found {}: the parts were renamed or belong to different models", expected, found);
  }
}

}  // namespace

bool is_partial_gguf_header(const std::string& file, std::string_view bytes) {
  GgufReader reader(file, std::as_bytes(std::span(bytes)));
  try {
    take_header(reader, file);
  } catch (const Error&) {
    if (!reader.is_exhausted()) {
      throw;
    }
  }
  return reader.is_exhausted();
}

GgufFile::GgufFile(const std::filesystem::path& path) : GgufFile(path, SinglePart{}) {
  const GgufValue* count = find("split.count");
  const std::vector<std::string> paths = gguf_split_paths(name_);
  if (paths.size() > 1 && count != nullptr && count->integer(0, kLargestSplitValue) > 1) {
    join_parts(paths);
  }
}

void GgufFile::join_parts(const std::vector<std::string>& paths) {
  tensors_.clear();
  for (const std::string& path : paths) {
    if (!std::filesystem::exists(path)) {
      fail("{}: this part of a split GGUF model is missing; put all {} parts in one folder", path, paths.size());
    }
    std::unique_ptr<GgufFile> part(new GgufFile(path, SinglePart{}));
    require_split_value(*part, "split.count", paths.size());
    require_split_value(*part, "split.no", parts_.size());
    tensors_.merge(part->tensors_);
    if (!part->tensors_.empty()) {
      fail("{}: tensor {} is also in an earlier part", path, part->tensors_.begin()->first);
    }
    parts_.push_back(std::move(part));
  }
  for (const auto& part : parts_) {
    require_split_value(*part, "split.tensors.count", tensors_.size());
  }
  metadata_ = parts_.front()->metadata_;
  std::erase_if(metadata_, [](const auto& entry) { return entry.first.starts_with("split."); });
}

GgufFile::GgufFile(const std::filesystem::path& path, SinglePart)
    : name_(path.string()), file_(std::make_unique<MappedFile>(path)) {
  const std::span<const std::byte> bytes = file_->bytes();
  require_magic(name_, text_of(bytes));
  GgufReader reader(name_, bytes);
  auto [metadata, headers] = take_header(reader, name_);
  metadata_ = std::move(metadata);
  const std::size_t alignment = alignment_of(*this), start = (reader.position() + alignment - 1) / alignment * alignment;
  const std::uint64_t data_bytes = bytes.size() > start ? bytes.size() - start : 0;
  for (TensorHeader& header : headers) {
    if (header.offset > data_bytes || header.bytes > data_bytes - header.offset) {
      fail("{}: tensor {}: its {} bytes lie beyond the end of the file: it was cut short or is corrupt", name_, header.name,
           header.bytes);
    }
    header.tensor.bytes = bytes.subspan(start + header.offset, header.bytes);
    if (!tensors_.emplace(header.name, std::move(header.tensor)).second) {
      fail("{}: the file has tensor {} twice", name_, header.name);
    }
  }
}

GgufFile::~GgufFile() = default;

const GgufValue* GgufFile::find(std::string_view key) const {
  const auto found = metadata_.find(key);
  return found == metadata_.end() ? nullptr : &found->second;
}

const GgufValue& GgufFile::operator[](std::string_view key) const {
  const GgufValue* value = find(key);
  if (value == nullptr) {
    fail("{}: the key {} is missing", name_, key);
  }
  return *value;
}

bool is_gguf(const std::filesystem::path& path) {
  return file_type_of(path) == std::filesystem::file_type::regular && read_beginning(path, kMagic.size()) == kMagic;
}

std::vector<std::string> gguf_split_paths(const std::string& path) {
  const auto name = parse_split_name(path);
  if (!name) {
    return {path};
  }
  std::vector<std::string> paths;
  for (int part = 1; part <= name->count; ++part) {
    paths.push_back(name->path_of(part));
  }
  return paths;
}

std::string gguf_unsplit_path(const std::string& path) {
  const auto name = parse_split_name(path);
  return name ? name->stem + ".gguf" : path;
}

bool is_later_gguf_part(const std::string& path) {
  const auto name = parse_split_name(path);
  return name && name->number > 1;
}

}  // namespace rhea
