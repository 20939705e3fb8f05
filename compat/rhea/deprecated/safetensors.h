// Deprecated declarations of rhea/checkpoint/safetensors.h, which includes this header.
#pragma once

#include "rhea/checkpoint/safetensors.h"

#include <concepts>

namespace rhea {

// FileRecord with its former names.
struct WrittenFile {
  WrittenFile() = default;
  WrittenFile(const FileRecord& record) : bytes(record.bytes), checksum(record.xxh64) {}

  std::uint64_t bytes = 0;
  std::uint64_t checksum = 0;
};

[[deprecated("pass the JsonView of the dtype")]]
at::ScalarType scalar_type_of(std::string_view name);

// Writes the file twice: the second pass replaces the metadata.
[[deprecated("pass a std::vector and store metadata in a separate file")]]
WrittenFile write_safetensors(const std::filesystem::path& path, std::span<const NamedTensor> tensors,
                              const std::map<std::string, std::string>& metadata);

// A template, so that a vector or a list in braces selects the current overload.
[[deprecated("pass a std::vector")]]
WrittenFile write_safetensors(const std::filesystem::path& path,
                              const std::convertible_to<std::span<const NamedTensor>> auto& tensors) {
  return write_safetensors(path, std::vector<NamedTensor>(std::begin(tensors), std::end(tensors)));
}

}  // namespace rhea
