// Writing GGUF files. The format is described in gguf.h.
//
//   GgufWriter writer;
//   writer.add("general.architecture", "llama");
//   writer.add_tensor("token_embd.weight", {vocab_size, dim}, GgmlType::kF16);
//   writer.write("unfinished.gguf", [&](std::size_t tensor) { return bytes_of(tensor); });
#pragma once

#include "rhea/core/ggml_type.h"
#include "rhea/core/gguf.h"

#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace rhea {

class GgufWriter {
 public:
  // Each key once, in any order; general.architecture must be among them. Integers are u32, numbers f32, as llama.cpp wants them.
  void add(std::string_view key, std::string_view text);
  void add(std::string_view key, const char* text) { add(key, std::string_view(text)); }
  void add(std::string_view key, std::uint32_t number);
  void add(std::string_view key, double number);
  void add(std::string_view key, bool flag);
  void add(std::string_view key, std::span<const std::string_view> texts);
  void add(std::string_view key, std::span<const std::int32_t> numbers);
  void add(std::string_view key, std::span<const float> numbers);
  void add(std::string_view key, const std::vector<bool>& flags);
  void add(std::string_view key, const GgufValue& value);  // of another file

  // `shape` as in PyTorch. Rows must be whole blocks of the type.
  void add_tensor(std::string_view name, const std::vector<std::int64_t>& shape, GgmlType type);

  // In place: for whoever renames the file when it is whole. bytes_of(i) returns the bytes of the i-th tensor that was added, and
  // is called in this order.
  void write(const std::filesystem::path& path, const std::function<std::string(std::size_t)>& bytes_of) const;

 private:
  void begin(std::string_view key, GgufValueType type);

  std::uint64_t key_count_ = 0;
  std::string keys_, tensors_;               // as they are in the file
  std::vector<std::uint64_t> tensor_sizes_;  // bytes
  std::uint64_t next_offset_ = 0;
};

}  // namespace rhea
