#include "rhea/deprecated/safetensors.h"
#include "rhea/core/error.h"
#include "rhea/core/files.h"
#include "rhea/core/json_text.h"

#include <nlohmann/json.hpp>

#include <cstring>

namespace rhea {

std::uint64_t SafetensorsFile::checksum() const {
  return xxh64();
}

at::ScalarType scalar_type_of(std::string_view name) {
  for (const at::ScalarType type :
       {at::kDouble, at::kFloat, at::kHalf, at::kBFloat16, at::kLong, at::kInt, at::kShort, at::kChar, at::kByte, at::kBool}) {
    if (safetensors_dtype(type) == name) {
      return type;
    }
  }
  fail("expected a dtype of F64, F32, F16, BF16, I64, I32, I16, I8, U8 or BOOL, found {:?}", name);
}

WrittenFile write_safetensors(const std::filesystem::path& path, std::span<const NamedTensor> tensors,
                              const std::map<std::string, std::string>& metadata) {
  write_safetensors(path, tensors);
  const MappedFile first_pass(path);
  std::uint64_t length = 0;
  std::memcpy(&length, first_pass.bytes().data(), sizeof length);
  const auto data = first_pass.bytes().subspan(sizeof length + length);
  const char* text = reinterpret_cast<const char*>(first_pass.bytes().data()) + sizeof length;
  auto entries = parse_json(std::string_view(text, length));
  entries["__metadata__"] = metadata;
  std::string header = dump_json(entries);
  length = (header.size() + 7) / 8 * 8;  // keeps the tensors aligned
  header.resize(length, ' ');
  write_file_atomically(path, [&](FileWriter& file) {
    file.write(&length, sizeof length);
    file.write(header);
    file.write(data.data(), data.size());
  });
  return FileRecord{.bytes = std::filesystem::file_size(path), .xxh64 = SafetensorsFile(path).xxh64()};
}

}  // namespace rhea
