#include "rhea/data/token_files/megatron.h"

#include "rhea/core/error.h"

#include <algorithm>
#include <cstring>

namespace rhea {
namespace {

constexpr std::string_view kMagic("MMIDIDX\0\0", 9);
constexpr std::size_t kHeaderBytes = 34;

// Numbers of a mapped file, which need not be aligned.
template <class Number>
class Numbers {
 public:
  Numbers(const std::byte* first) : first_(first) {}
  Number operator[](std::uint64_t i) const {
    Number number;
    std::memcpy(&number, first_ + i * sizeof(Number), sizeof(Number));
    return number;
  }

 private:
  const std::byte* first_;
};

std::size_t bytes_per_token(std::uint8_t dtype, const std::string& name) {
  constexpr std::uint8_t kInt32 = 4, kUint16 = 8;
  constexpr std::array<std::string_view, 9> kNames = {"unknown", "uint8",   "int8",    "int16", "int32",
                                                      "int64",   "float64", "float32", "uint16"};
  if (dtype != kInt32 && dtype != kUint16) {
    fail("{}: the tokens have type {} ({}); expected 4 (int32) or 8 (uint16). Write the dataset again with one of these types",
         name, dtype, kNames[dtype < kNames.size() ? dtype : 0]);
  }
  return dtype == kInt32 ? 4 : 2;
}

// A view of the mapped .idx file.
struct Index {
  std::string name;
  std::int64_t num_sequences;
  std::uint64_t num_documents;
  Numbers<std::int32_t> lengths;          // [num_sequences]
  Numbers<std::int64_t> pointers;         // [num_sequences]
  Numbers<std::int64_t> first_sequences;  // [num_documents + 1]
  std::int64_t bytes_per_token;
  std::uint64_t bin_bytes;
};

struct Range {
  std::int64_t begin = 0, end = 0;  // in tokens of the .bin
};

// The sequences of a document must follow each other.
Range range_of_document(const Index& index, std::uint64_t document) {
  const std::int64_t first = index.first_sequences[document];
  const std::int64_t last = index.first_sequences[document + 1];
  if (last < first || last > index.num_sequences) {
    fail("{}: the file is corrupt: document {} begins at sequence {} and ends at sequence {} of {}", index.name, document, first,
         last, index.num_sequences);
  }
  Range whole;
  for (std::int64_t i = first; i < last; ++i) {
    const std::int64_t pointer = index.pointers[i], length = index.lengths[i], size = index.bytes_per_token;
    const std::int64_t most = static_cast<std::int64_t>(index.bin_bytes) / size, begin = pointer / size;
    if (pointer < 0 || pointer % size != 0 || length < 0 || length > most || begin > most - length) {
      fail(
          "{}: sequence {} ({} tokens from byte {}) does not fit into the .bin file of {} bytes: one of the two files was cut "
          "short or belongs to another dataset",
          index.name, i, length, pointer, index.bin_bytes);
    }
    if (i > first && begin != whole.end) {
      fail("{}: sequences {} and {} belong to one document, but do not follow each other in the .bin file", index.name, i - 1, i);
    }
    whole = {i == first ? begin : whole.begin, begin + length};
  }
  return whole;
}

Index read_index(std::span<const std::byte> bytes, const std::string& name, std::uint64_t bin_bytes) {
  if (bytes.size() < kHeaderBytes || std::memcmp(bytes.data(), kMagic.data(), kMagic.size()) != 0) {
    fail("{}: not the index of a Megatron dataset: it does not begin with MMIDIDX", name);
  }
  if (const auto version = Numbers<std::uint64_t>(bytes.data() + 9)[0]; version != 1) {
    fail("{}: the Megatron index has version {}; Rhea reads version 1", name, version);
  }
  const std::size_t token_bytes = bytes_per_token(Numbers<std::uint8_t>(bytes.data() + 17)[0], name);
  const Numbers<std::uint64_t> counts(bytes.data() + 18);
  const std::uint64_t sequences = counts[0], documents = counts[1];
  const std::uint64_t rest = bytes.size() - kHeaderBytes;
  if (sequences > rest / 12 || documents > rest / 8 || sequences * 12 + documents * 8 > rest) {
    fail("{}: the header says {} sequences and {} documents, too many for a file of {} bytes: it was cut short or corrupt", name,
         sequences, documents, bytes.size());
  }
  const Numbers<std::int64_t> firsts(bytes.data() + kHeaderBytes + sequences * 12);
  if (documents == 0 || firsts[0] != 0 || firsts[documents - 1] != static_cast<std::int64_t>(sequences)) {
    fail("{}: the file is corrupt: the documents do not cover all sequences", name);
  }
  return {.name = name,
          .num_sequences = static_cast<std::int64_t>(sequences),
          .num_documents = documents - 1,
          .lengths = bytes.data() + kHeaderBytes,
          .pointers = bytes.data() + kHeaderBytes + (sequences * 4),
          .first_sequences = firsts,
          .bytes_per_token = static_cast<std::int64_t>(token_bytes),
          .bin_bytes = bin_bytes};
}

std::vector<std::int64_t> bounds_without_separators(const Index& index, const TokenSpan& tokens,
                                                    std::span<const std::int32_t> separators) {
  const auto separates = [&](std::int64_t at) {
    std::int64_t id = 0;
    tokens.copy(at, {&id, 1});
    return std::find(separators.begin(), separators.end(), id) != separators.end();
  };
  std::vector<std::int64_t> bounds;
  for (std::uint64_t document = 0; document < index.num_documents; ++document) {
    auto [begin, end] = range_of_document(index, document);
    begin += begin < end && separates(begin) ? 1 : 0;
    end -= begin < end && separates(end - 1) ? 1 : 0;
    if (begin < end) {
      bounds.push_back(begin);
      bounds.push_back(end);
    }
  }
  return bounds;
}

}  // namespace

std::unique_ptr<const TokenFile> open_megatron(const std::filesystem::path& bin, std::span<const std::int32_t> separators,
                                               const IndexCache& cache) {
  auto file = std::make_unique<const MappedFile>(bin);
  const auto bytes = file->bytes();
  const MappedFile index_file(megatron_index_of(bin));
  const Index index = read_index(index_file.bytes(), megatron_index_of(bin).string(), bytes.size());
  const auto token_bytes = static_cast<std::size_t>(index.bytes_per_token);
  const TokenSpan tokens(bytes.data(), static_cast<std::int64_t>(bytes.size() / token_bytes), token_bytes);
  const auto find_bounds = [&] { return bounds_without_separators(index, tokens, separators); };
  return std::make_unique<const TokenFile>(bin, std::move(file), /*first=*/0, token_bytes, cache, find_bounds);
}

}  // namespace rhea
