#include "rhea/data/token_files/shard_writer.h"

#include "rhea/core/error.h"
#include "rhea/core/printable.h"
#include "rhea/core/storage.h"
#include "rhea/core/utf8.h"
#include "rhea/data/token_files/llmc_shard.h"

#include <algorithm>
#include <map>
#include <stdexcept>
#include <utility>

namespace rhea {
namespace {

namespace fs = std::filesystem;

constexpr const char* kLockName = ".shards.lock";

const ShardKind& kind_for(const ShardRecord& record) {
  return *record.vocab_size <= 65536 ? kNarrowShard : kWideShard;
}

fs::path unfinished(fs::path path) {
  return path += kUnfinishedSuffix;
}

// Names of files may have bytes that JSON cannot hold.
std::string as_utf8(const std::string& text) {
  return valid_utf8_prefix(text) == text.size() ? text : printable(text);
}

ShardWork as_utf8(const ShardWork& work) {
  ShardWork valid;
  for (const auto& [name, value] : work) {
    valid.emplace_back(as_utf8(name), as_utf8(value));
  }
  return valid;
}

// "NAME is A and was B", of the first thing that differs.
std::string difference(const ShardWork& now, const std::optional<ShardWork>& before) {
  if (!before) {
    return "an older version of Rhea made them";
  }
  const std::map<std::string, std::string> old(before->begin(), before->end()), wanted(now.begin(), now.end());
  for (const auto& [name, value] : now) {
    const auto found = old.find(name);
    if (found == old.end()) {
      return fmt::format("{} is new", name);
    }
    if (found->second != value) {
      return fmt::format("{} is now \"{}\", but was \"{}\"", name, value, found->second);
    }
  }
  const auto gone = std::find_if(before->begin(), before->end(), [&](const auto& item) { return !wanted.contains(item.first); });
  return gone == before->end() ? "" : fmt::format("{} is left out", gone->first);
}

}  // namespace

ShardWriter::ShardWriter(const ShardOptions& options)
    : folder_(options.folder),
      tokens_per_shard_(options.tokens_per_shard),
      record_{.vocab_size = options.vocab_size,
              .separator = options.separator,
              .tokenizer = {as_utf8(options.tokenizer.path), options.tokenizer.hash},
              .work = as_utf8(options.work)} {
  if (tokens_per_shard_ < 1 || tokens_per_shard_ > kMostShardTokens) {
    fail_usage("tokens per shard: expected 1 to {}, found {}", kMostShardTokens, tokens_per_shard_);
  }
  require_writable_folder(folder_, "the folder for shards");
  lock_ = FileLock::try_lock(folder_ / kLockName);
  if (lock_ == nullptr) {
    fail_usage("{}: another process is using this folder: wait for it, or name another folder", folder_.string());
  }
  load_record();
}

void ShardWriter::load_record() {
  const std::optional<ShardRecord> before = read_shard_record(folder_);
  if (!before) {
    if (fs::exists(shard_path(folder_, 0))) {
      fail_usage("{}: this folder has shards that rhea tokenize did not write (there is no {}); choose another folder",
                 folder_.string(), kShardRecordName);
    }
    write_shard_record(folder_, record_);  // first: a shard without it, left by a kill, would pass for another program's
    return;
  }
  if (const std::string other = difference(*record_.work, before->work); !other.empty()) {
    fail_usage(
        "{}: this folder has shards from a different rhea tokenize command: {}. Name another folder, or remove this one to make "
        "the shards again",
        folder_.string(), other);
  }
  require_counted_shards(folder_, *before);
  record_.shards = before->shards;
  record_.documents = before->documents;
  record_.tokens = before->tokens;
  record_.complete = before->complete;
}

void ShardWriter::open_shard() {
  if (record_.complete) {
    throw std::logic_error("ShardWriter: the shards are complete");
  }
  file_.emplace(unfinished(shard_path(folder_, record_.shards)));
  const ShardHeader header;  // filled in at the end
  file_->write(&header, sizeof(header));
}

// In this order: a kill between the rename and .shards.json makes the same shard again.
void ShardWriter::close_shard() {
  const ShardKind& kind = kind_for(record_);
  const ShardHeader header{.magic = kind.magic, .version = kind.version, .num_tokens = static_cast<std::int32_t>(open_tokens_)};
  file_->overwrite(0, &header, sizeof(header));
  file_->close();
  file_.reset();
  const fs::path path = shard_path(folder_, record_.shards);
  write_block_checksums(unfinished(path), block_checksums_of(path, ChecksummedFile::kShard));
  rename_path(unfinished(path), path);
  sync_folder(folder_);
  ++record_.shards;
  record_.documents += std::exchange(open_documents_, 0);
  record_.tokens += std::exchange(open_tokens_, 0);
  write_shard_record(folder_, record_);
}

void ShardWriter::write_ids(std::span<const std::int32_t> ids) {
  open_tokens_ += std::ssize(ids);
  if (open_tokens_ > kMostShardTokens) {
    fail("{}: a document has more tokens than fit into a shard ({}); split the text into smaller documents",
         shard_path(folder_, record_.shards).string(), kMostShardTokens);
  }
  if (kind_for(record_).bytes_per_token == 2) {
    narrow_.assign(ids.begin(), ids.end());
    file_->write(narrow_.data(), narrow_.size() * sizeof(std::uint16_t));
  } else {
    file_->write(ids.data(), ids.size_bytes());
  }
}

void ShardWriter::append(std::span<const std::int32_t> ids, std::span<const std::uint8_t> targets) {
  if (!targets.empty()) {
    throw std::logic_error("ShardWriter: shards cannot say which tokens are targets");
  }
  if (!file_) {
    open_shard();
  }
  if (!std::exchange(in_document_, true)) {
    const auto separator = static_cast<std::int32_t>(*record_.separator);
    write_ids({&separator, 1});
  }
  write_ids(ids);
}

void ShardWriter::end_document() {
  append({}, {});  // an empty document keeps its separator, so that documents are counted as they are read
  in_document_ = false;
  ++open_documents_;
  if (open_tokens_ >= tokens_per_shard_) {
    close_shard();
  }
}

void ShardWriter::close() {
  if (in_document_) {
    end_document();
  }
  if (file_) {
    close_shard();
  }
  record_.complete = true;
  write_shard_record(folder_, record_);
  lock_.reset();
}

}  // namespace rhea
