// Reading GGUF files, the format of llama.cpp and Ollama: metadata by key, and tensors as byte ranges of the mapped file.
//
// Format (versions 2 and 3, little endian): "GGUF"; u32 version; u64 tensors; u64 keys; for each key its name, u32 type, value;
// for each tensor its name, u32 dimensions, u64 sizes (the innermost first), u32 GgmlType, u64 offset; padding to
// general.alignment; the tensors' bytes. A string is u64 length and bytes, an array u32 type, u64 count and its values.
//
//   const GgufFile file("model.gguf");
//   const std::string_view architecture = file["general.architecture"].string();
//   const GgufTensor& table = file.tensors().at("token_embd.weight");
#pragma once

#include "rhea/core/error.h"
#include "rhea/core/ggml_type.h"

#include <cstddef>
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

class MappedFile;

enum class GgufValueType : std::uint32_t { kU8, kI8, kU16, kI16, kU32, kI32, kF32, kBool, kString, kArray, kU64, kI64, kF64 };

// A value where it lies in the file. All accessors throw Error naming file and key if the value has another type.
class GgufValue {
 public:
  std::string_view string() const;
  std::int64_t integer(std::int64_t least, std::int64_t most) const;  // of any integer type; throws if it is outside
  double number() const;                                              // an integer will do
  bool boolean() const;

  bool is_array() const { return type_ == GgufValueType::kArray; }
  std::size_t size() const { return count_; }  // of an array
  // They take a millisecond for a vocabulary: strings are not copied.
  std::vector<std::string_view> strings() const;
  std::vector<std::int64_t> integers() const;
  std::vector<double> numbers() const;
  std::vector<bool> booleans() const;

  // "model.gguf: llama.block_count: what"
  template <class... Args>
  [[noreturn]] void refuse(fmt::format_string<Args...> format, Args&&... args) const {
    fail("{}: {}: {}", *file_, key_, fmt::format(format, std::forward<Args>(args)...));
  }

 private:
  friend class GgufReader;
  friend class GgufWriter;
  void require(bool is_right, std::string_view expected) const;
  void require_array(bool is_right, std::string_view expected) const;

  const std::string* file_;
  std::string_view key_;
  GgufValueType type_;               // kArray: of what, says element_type_
  GgufValueType element_type_;       // of a single value: its own type
  std::size_t count_ = 1;            // values
  std::span<const std::byte> data_;  // checked: it holds them all
};

struct GgufTensor {
  std::vector<std::int64_t> shape;  // the outermost size first, as in PyTorch: [out, in] for a linear layer
  GgmlType type = GgmlType::kF32;
  std::span<const std::byte> bytes;  // as many as shape and type need
};

class GgufFile {
 public:
  // Maps the file and reads its header. Throws Error naming the file and what is wrong; sizes are checked before they are
  // believed. Any part of a split model opens the full model, without the split.* keys.
  explicit GgufFile(const std::filesystem::path& path);
  GgufFile(GgufFile&&) = delete;
  ~GgufFile();

  const std::string& name() const { return name_; }  // its path, for messages

  const std::map<std::string_view, GgufValue>& metadata() const { return metadata_; }
  const GgufValue* find(std::string_view key) const;        // null: there is no such key
  const GgufValue& operator[](std::string_view key) const;  // throws Error if it is missing

  const std::map<std::string, GgufTensor, std::less<>>& tensors() const { return tensors_; }

 private:
  struct SinglePart {};
  GgufFile(const std::filesystem::path& path, SinglePart);
  void join_parts(const std::vector<std::string>& paths);

  std::vector<std::unique_ptr<GgufFile>> parts_;  // of a split model
  std::string name_;
  std::unique_ptr<MappedFile> file_;
  std::map<std::string_view, GgufValue> metadata_;
  std::map<std::string, GgufTensor, std::less<>> tensors_;
};

// Returns true if these first bytes of a file end inside its metadata or tensor list. Throws Error, naming `file`, for what is
// already known to be corrupt or unsupported.
bool is_partial_gguf_header(const std::string& file, std::string_view bytes);

// Whether the file begins as a GGUF file does. False for what cannot be read.
bool is_gguf(const std::filesystem::path& path);

// llama-gguf-split names the parts of a split model MODEL-00001-of-00003.gguf.
// Returns the paths of all parts in order, given any of them. Returns just `path` if it is not named like a part.
std::vector<std::string> gguf_split_paths(const std::string& path);

// Removes the part numbers: "MODEL.gguf".
std::string gguf_unsplit_path(const std::string& path);

// Returns true for the second and later parts, which a list of models leaves out.
bool is_later_gguf_part(const std::string& path);

}  // namespace rhea
