#include "rhea/data/token_files/llmc_shard.h"

#include "rhea/core/error.h"
#include "rhea/core/process/outcome.h"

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

// nanoGPT writes uint16 ids without a header. A damaged header, wider ids and text have many zeros or none of the small bytes.
bool has_bare_tokens(std::span<const std::byte> bytes) {
  std::array<std::uint16_t, sizeof(ShardHeader) / 2> ids = {};
  if (bytes.size() < sizeof(ids) || bytes.size() % 2 != 0) {
    return false;
  }
  std::memcpy(ids.data(), bytes.data(), sizeof(ids));
  std::int32_t magic = 0;
  std::memcpy(&magic, bytes.data(), sizeof(magic));
  const auto is_small = [](std::uint16_t id) { return id < 0x900; };  // its high byte is below a tab
  return magic != kNarrowShard.magic && magic != kWideShard.magic && 3 * std::ranges::count(ids, 0) < std::ssize(ids) &&
         16 * std::ranges::count_if(ids, is_small) > std::ssize(ids);
}

// Begin and end of each document.
template <class Id>
std::vector<std::int64_t> find_documents(std::span<const Id> ids, std::span<const std::int32_t> separators) {
  std::vector<std::int64_t> bounds;
  for (auto begin = ids.begin(); begin != ids.end();) {
    const auto end = std::find_first_of(begin, ids.end(), separators.begin(), separators.end());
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
  const bool is_bare = has_bare_tokens(bytes);
  if (is_bare) {
    warn_about("data", "{} has no header, so it is read as nanoGPT's 16-bit ids. tokenizer.path must be what made them",
               path.string());
  }
  const std::size_t header = is_bare ? 0 : sizeof(ShardHeader);
  const auto bytes_per_token = static_cast<std::size_t>(is_bare ? 2 : read_header(bytes, path.string()).bytes_per_token);
  const auto count = static_cast<std::int64_t>((bytes.size() - header) / bytes_per_token);
  const TokenSpan tokens(bytes.data() + header, count, bytes_per_token);
  const auto find_bounds = [&] { return std::visit([&](auto ids) { return find_documents(ids, separators); }, tokens.ids()); };
  return std::make_unique<const TokenFile>(path, std::move(file), header, bytes_per_token, cache, find_bounds);
}

}  // namespace rhea
