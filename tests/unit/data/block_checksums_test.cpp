#include "rhea/data/token_files/block_checksums.h"

#include "fixtures.h"
#include "rhea/data/token_files/llmc_shard.h"
#include "rhea/data/token_files/shard_writer.h"

#include <fstream>

namespace rhea::test {
namespace {

void damage_byte(const std::filesystem::path& path, std::streamoff offset) {
  std::fstream(path, std::ios::in | std::ios::out | std::ios::binary).seekp(offset).put('\x55');
}

TEST(BlockChecksums, ALargeCacheIsVerifiedOnlyWhereItIsRead) {
  const Folder folder;
  const std::filesystem::path path = folder / "corpus.tokens";
  make_corpus(folder, Documents(5, std::vector<std::int32_t>(1 << 19, 7)), /*vocab_size=*/100);  // 1 MiB each
  write_block_checksums(path, block_checksums_of(path, ChecksummedFile::kCached));
  damage_byte(path, (2 << 20) - 1);  // the last one of document 1
  const TokenFile file(path, /*key=*/1, {}, IndexCache(folder.path()).with_file(path));
  EXPECT_NO_THROW(file.tokens(0));
  EXPECT_NO_THROW(file.tokens(2));
  EXPECT_SAYS(file.tokens(1), "wrong checksum. Run the same command again");
  EXPECT_FALSE(std::filesystem::exists(path));
}

TEST(BlockChecksums, ADamagedShardIsRefusedButOneWithoutChecksumsOpens) {
  const Folder folder;
  const std::vector<std::int32_t> separators = {1};
  ShardWriter writer({.folder = folder.path(), .vocab_size = 100, .separator = separators.front()});
  writer.append(std::vector<std::int32_t>{7, 8, 9}, {});
  writer.close();
  const std::filesystem::path shard = shard_path(folder.path(), 0);
  damage_byte(shard, sizeof(ShardHeader) + 2);
  EXPECT_SAYS(open_llmc_shard(shard, separators), "wrong checksum. Restore it");
  std::filesystem::remove(block_checksums_of(shard, ChecksummedFile::kShard));
  EXPECT_EQ(open_llmc_shard(shard, separators)->num_tokens(), 3);
}

}  // namespace
}  // namespace rhea::test
