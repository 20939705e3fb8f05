#include "rhea/data/token_files/llmc_shard.h"

#include "rhea/core/error.h"

#include <algorithm>
#include <cstring>

namespace rhea {
namespace {

const ShardKind& read_header(std::span<const std::byte> bytes, const std::string& name) {
  ShardHeader header;
  if (bytes.size() < sizeof(header)) {
    fail("{}: the file has {} bytes, but the header of a token shard alone takes {}", name, bytes.size(), sizeof(header));
  }
  std::memcpy(&header, bytes.data(), sizeof(header));
  const ShardKind& kind = header.magic == kWideShard.magic ? kWideShard : kNarrowShard;
  if (header.magic != kind.magic) {
    fail("{}: not one of llm.c's token shards: the file begins with the number {}, expected {} or {}", name, header.magic,
         kNarrowShard.magic, kWideShard.magic);
  }
  if (header.version != kind.version) {
    fail("{}: the shard has format version {}; Rhea reads version {} (uint{} tokens)", name, header.version, kind.version,
         8 * kind.bytes_per_token);
  }
  const auto token_bytes = static_cast<std::int64_t>(bytes.size() - sizeof(header));
  if (header.num_tokens < 0 || std::int64_t{header.num_tokens} * kind.bytes_per_token != token_bytes) {
    fail("{}: the header says {} tokens, but the file of {} bytes has {}: it was cut short or corrupt", name, header.num_tokens,
         bytes.size(), token_bytes / kind.bytes_per_token);
  }
  return kind;
}

// Begin and end of each document.
template <class Id>
std::vector<std::int64_t> find_documents(std::span<const Id> ids, std::span<const std::int32_t> separators) {
  const auto separates = [&](Id id) {
    return std::any_of(separators.begin(), separators.end(), [id](std::int32_t other) { return std::int64_t{id} == other; });
  };
  std::vector<std::int64_t> bounds;
  for (auto begin = ids.begin(); begin != ids.end();) {
    const auto end = std::find_if(begin, ids.end(), separates);
    if (end != begin) {
      bounds.push_back(begin - ids.begin());
      bounds.push_back(end - ids.begin());
    }
    begin = end == ids.end() ? end : end + 1;
  }
  return bounds;
}

}  // namespace

std::unique_ptr<const TokenFile> open_llmc_shard(const std::filesystem::path& path, std::span<const std::int32_t> separators,
                                                 const IndexCache& cache) {
  auto file = std::make_unique<const MappedFile>(path);
  const auto bytes = file->bytes();
  const auto bytes_per_token = static_cast<std::size_t>(read_header(bytes, path.string()).bytes_per_token);
  const auto count = static_cast<std::int64_t>((bytes.size() - sizeof(ShardHeader)) / bytes_per_token);
  const TokenSpan tokens(bytes.data() + sizeof(ShardHeader), count, bytes_per_token);
  const auto find_bounds = [&] { return std::visit([&](auto ids) { return find_documents(ids, separators); }, tokens.ids()); };
  return std::make_unique<const TokenFile>(path, std::move(file), sizeof(ShardHeader), bytes_per_token, cache, find_bounds);
}

}  // namespace rhea
