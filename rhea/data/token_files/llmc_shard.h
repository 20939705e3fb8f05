// Shards of tokens as llm.c writes them (dev/data/data_common.py): a header of int32[256], then the tokens.
#pragma once

#include "rhea/data/token_files/token_file.h"

#include <array>
#include <cstdint>
#include <filesystem>
#include <limits>
#include <memory>
#include <span>

namespace rhea {

struct ShardHeader {
  std::int32_t magic = 0, version = 0, num_tokens = 0;
  std::array<std::int32_t, 253> unused{};
};
static_assert(sizeof(ShardHeader) == 1024);

struct ShardKind {
  std::int32_t magic, version;
  std::int32_t bytes_per_token;
};
inline constexpr ShardKind kNarrowShard = {20240520, 1, 2};
inline constexpr ShardKind kWideShard = {20240801, 7, 4};

inline constexpr std::int64_t kMostShardTokens = std::numeric_limits<std::int32_t>::max();

// Documents are what lies between the separators, which belong to none. Throws Error saying what is broken.
// `cache` stands for the file and the separators.
std::unique_ptr<const TokenFile> open_llmc_shard(const std::filesystem::path& path, std::span<const std::int32_t> separators,
                                                 const IndexCache& cache = {});

}  // namespace rhea
