#include "rhea/core/gguf_writer.h"

#include "rhea/core/files.h"

#include <cassert>
#include <functional>
#include <numeric>

namespace rhea {
namespace {

constexpr std::uint64_t kAlignment = 32;

std::uint64_t aligned(std::uint64_t size) {
  return (size + kAlignment - 1) / kAlignment * kAlignment;
}

template <class T>
void append(std::string& bytes, T value) {
  bytes.append(reinterpret_cast<const char*>(&value), sizeof value);
}

void append_string(std::string& bytes, std::string_view text) {
  append<std::uint64_t>(bytes, text.size());
  bytes += text;
}

template <class T>
void append_all(std::string& bytes, GgufValueType type, std::span<const T> values) {
  append(bytes, type);
  append<std::uint64_t>(bytes, values.size());
  bytes.append(reinterpret_cast<const char*>(values.data()), values.size_bytes());
}

}  // namespace

void GgufWriter::begin(std::string_view key, GgufValueType type) {
  append_string(keys_, key);
  append(keys_, type);
  ++key_count_;
}

void GgufWriter::add(std::string_view key, std::string_view text) {
  begin(key, GgufValueType::kString);
  append_string(keys_, text);
}

void GgufWriter::add(std::string_view key, std::uint32_t number) {
  begin(key, GgufValueType::kU32);
  append(keys_, number);
}

void GgufWriter::add(std::string_view key, double number) {
  begin(key, GgufValueType::kF32);
  append(keys_, static_cast<float>(number));
}

void GgufWriter::add(std::string_view key, bool flag) {
  begin(key, GgufValueType::kBool);
  append<std::uint8_t>(keys_, flag ? 1 : 0);
}

void GgufWriter::add(std::string_view key, std::span<const std::string_view> texts) {
  begin(key, GgufValueType::kArray);
  append(keys_, GgufValueType::kString);
  append<std::uint64_t>(keys_, texts.size());
  for (const std::string_view text : texts) {
    append_string(keys_, text);
  }
}

void GgufWriter::add(std::string_view key, std::span<const std::int32_t> numbers) {
  begin(key, GgufValueType::kArray);
  append_all(keys_, GgufValueType::kI32, numbers);
}

void GgufWriter::add(std::string_view key, std::span<const float> numbers) {
  begin(key, GgufValueType::kArray);
  append_all(keys_, GgufValueType::kF32, numbers);
}

void GgufWriter::add(std::string_view key, const std::vector<bool>& flags) {
  begin(key, GgufValueType::kArray);
  const std::vector<std::uint8_t> bytes(flags.begin(), flags.end());
  append_all<std::uint8_t>(keys_, GgufValueType::kBool, bytes);
}

void GgufWriter::add(std::string_view key, const GgufValue& value) {
  begin(key, value.type_);
  if (value.is_array()) {
    append(keys_, value.element_type_);
    append<std::uint64_t>(keys_, value.count_);
  }
  keys_.append(reinterpret_cast<const char*>(value.data_.data()), value.data_.size());
}

void GgufWriter::add_tensor(std::string_view name, const std::vector<std::int64_t>& shape, GgmlType type) {
  const GgmlBlock block = ggml_block(type);
  assert(shape.back() % block.elements == 0);
  const std::int64_t elements = std::accumulate(shape.begin(), shape.end(), std::int64_t{1}, std::multiplies<>());
  append_string(tensors_, name);
  append(tensors_, static_cast<std::uint32_t>(shape.size()));
  for (auto size = shape.rbegin(); size != shape.rend(); ++size) {
    append(tensors_, *size);
  }
  append(tensors_, type);
  append(tensors_, next_offset_);
  tensor_sizes_.push_back(static_cast<std::uint64_t>(elements / block.elements * block.bytes));
  next_offset_ += aligned(tensor_sizes_.back());
}

void GgufWriter::write(const std::filesystem::path& path, const std::function<std::string(std::size_t)>& bytes_of) const {
  std::string header = "GGUF";
  append<std::uint32_t>(header, 3);
  append<std::uint64_t>(header, tensor_sizes_.size());
  append(header, key_count_);
  header += keys_;
  header += tensors_;
  header.resize(aligned(header.size()));
  FileWriter file(path);
  file.write(header);
  for (std::size_t i = 0; i < tensor_sizes_.size(); ++i) {
    std::string bytes = bytes_of(i);
    assert(bytes.size() == tensor_sizes_[i]);
    bytes.resize(aligned(bytes.size()));
    file.write(bytes);
  }
  file.close();
}

}  // namespace rhea
