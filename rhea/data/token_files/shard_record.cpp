#include "rhea/data/token_files/shard_record.h"

#include "rhea/core/error.h"
#include "rhea/core/files.h"
#include "rhea/core/json_text.h"
#include "rhea/core/printable.h"
#include "rhea/core/storage.h"
#include "rhea/data/token_files/llmc_shard.h"

#include <nlohmann/json.hpp>

#include <simdjson.h>

#include <charconv>
#include <set>
#include <string_view>

namespace rhea {
namespace {

namespace fs = std::filesystem;
using simdjson::dom::element;

// Nothing where the field is missing or has another type.
template <class Value>
std::optional<Value> get(simdjson::simdjson_result<element> field) {
  Value value{};
  return field.get(value) == simdjson::SUCCESS ? std::optional(value) : std::nullopt;
}

std::string text_in(simdjson::simdjson_result<element> field) {
  return std::string(get<std::string_view>(field).value_or(""));
}

std::optional<std::int64_t> count_in(simdjson::simdjson_result<element> field) {
  constexpr std::int64_t kMost = std::int64_t{1} << 53;
  const auto count = get<std::int64_t>(field);
  return count && *count >= 0 && *count <= kMost ? count : std::nullopt;
}

// Of 16 hexadecimal digits.
std::optional<std::uint64_t> parse_hash(std::string_view text) {
  std::uint64_t hash = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), hash, 16);
  return text.size() == 16 && error == std::errc() && end == text.data() + text.size() ? std::optional(hash) : std::nullopt;
}

// Before there was a field "tokenizer", "work" was a text and began with "tokenizer HASH, ".
ShardTokenizer tokenizer_in(element json) {
  constexpr std::string_view kBefore = "tokenizer ";
  if (const std::string work = text_in(json["work"]); work.starts_with(kBefore)) {
    return {{}, parse_hash(std::string_view(work).substr(kBefore.size(), 16))};
  }
  return {text_in(json["tokenizer"]["path"]), parse_hash(text_in(json["tokenizer"]["hash"]))};
}

std::optional<ShardWork> work_in(element json) {
  simdjson::dom::object fields;
  if (json["work"].get(fields) != simdjson::SUCCESS) {
    return std::nullopt;
  }
  ShardWork work;
  for (const auto& [name, value] : fields) {
    work.emplace_back(name, text_in(element(value)));
  }
  return work;
}

std::string describe(const ShardRecord& record) {
  const ShardTokenizer& tokenizer = record.tokenizer;
  return fmt::format("{}hash {}, vocabulary size {}", tokenizer.path.empty() ? "" : tokenizer.path + ", ",
                     tokenizer.hash ? fmt::format("{:016x}", *tokenizer.hash) : "unknown",
                     record.vocab_size ? with_thousands(*record.vocab_size) : "unknown");
}

// As its header counts, which is checked when the shard is opened. 0 for what is not a shard.
std::int64_t tokens_in(const fs::path& path) {
  ShardHeader header;
  const std::string bytes = read_beginning(path, sizeof(header));
  bytes.copy(reinterpret_cast<char*>(&header), sizeof(header));
  return bytes.size() == sizeof(header) ? header.num_tokens : 0;
}

}  // namespace

fs::path shard_path(const fs::path& folder, std::int64_t number) {
  return folder / fmt::format("tokens_{:06}.bin", number);
}

std::optional<ShardRecord> read_shard_record(const fs::path& folder) {
  constexpr std::uint64_t kMostBytes = std::uint64_t{1} << 28;  // each file that was encoded has a line in it
  const fs::path path = folder / kShardRecordName;
  if (!path_exists(path)) {
    return {};
  }
  simdjson::dom::parser parser;
  element json;
  if (parser.parse(read_file(path, kMostBytes)).get(json) != simdjson::SUCCESS || !json.is_object()) {
    fail("{}: not a JSON object; remove the folder to start again", path.string());
  }
  const auto require_count = [&](const char* name) {
    const auto count = count_in(json[name]);
    if (!count) {
      fail("{}: expected \"{}\" to be a number of at least 0; remove the folder to start again", path.string(), name);
    }
    return *count;
  };
  return ShardRecord{.shards = require_count("shards"),
                     .documents = require_count("documents"),
                     .tokens = require_count("tokens"),
                     .complete = get<bool>(json["complete"]).value_or(false),
                     .vocab_size = count_in(json["vocab_size"]),
                     .separator = count_in(json["separator"]),
                     .tokenizer = tokenizer_in(json),
                     .work = work_in(json)};
}

void write_shard_record(const fs::path& folder, const ShardRecord& record) {
  nlohmann::ordered_json json = {{"shards", record.shards},
                                 {"documents", record.documents},
                                 {"tokens", record.tokens},
                                 {"complete", record.complete},
                                 {"vocab_size", record.vocab_size.value()},
                                 {"separator", record.separator.value()},
                                 {"tokenizer", {{"path", record.tokenizer.path}}},
                                 {"work", nlohmann::ordered_json::object()}};
  if (record.tokenizer.hash) {
    json["tokenizer"]["hash"] = fmt::format("{:016x}", *record.tokenizer.hash);
  }
  for (const auto& [name, value] : record.work.value()) {
    json["work"][name] = value;
  }
  write_file_atomically(folder / kShardRecordName, dump_json(json, 1) + "\n");
}

void require_counted_shards(const fs::path& folder, const ShardRecord& record) {
  constexpr std::string_view kRemedy = "Restore the file, or remove the folder and run rhea tokenize again";
  std::int64_t tokens = 0;
  for (std::int64_t number = 0; number < record.shards; ++number) {
    const fs::path path = shard_path(folder, number);
    if (!fs::is_regular_file(path)) {
      fail_usage("{}: {} is missing, one of the {} shards listed in {}. {}", folder.string(), path.filename().string(),
                 record.shards, kShardRecordName, kRemedy);
    }
    tokens += tokens_in(path);
  }
  if (tokens != record.tokens) {
    fail_usage("{}: the {} shards have {} tokens, but {} says {}: a shard was replaced. {}", folder.string(), record.shards,
               tokens, kShardRecordName, record.tokens, kRemedy);
  }
}

void require_made_with(const Tokenizer& tokenizer, const fs::path& folder) {
  const std::optional<ShardRecord> record = read_shard_record(folder);
  if (!record) {
    return;
  }
  const bool other_hash = record->tokenizer.hash && *record->tokenizer.hash != tokenizer.hash();
  if (other_hash || (record->vocab_size && *record->vocab_size != tokenizer.vocab_size())) {
    fail_usage(
        "{}: these shards were made with a different tokenizer ({}) from the one in use (hash {:016x}, vocabulary size {}). Set "
        "tokenizer.path to the tokenizer of the shards, or make the shards again with rhea tokenize",
        folder.string(), describe(*record), tokenizer.hash(), with_thousands(tokenizer.vocab_size()));
  }
  const auto separates = [&](std::optional<std::int32_t> id) { return id && *id == *record->separator; };
  if (record->separator && !separates(tokenizer.bos_id()) && !separates(tokenizer.eos_id())) {
    fail_usage(
        "{}: token {} separates the documents in these shards, but is neither BOS nor EOS in this tokenizer. Restore the "
        "tokenizer_config.json that the tokenizer had when the shards were made ({})",
        folder.string(), *record->separator, describe(*record));
  }
}

void require_complete_shards(const fs::path& folder) {
  const std::optional<ShardRecord> record = read_shard_record(folder);
  if (!record) {
    return;
  }
  if (!record->complete) {
    fail_usage(
        "{}: the shards are incomplete ({} so far, with {} documents): rhea tokenize was stopped or is still running. Run the "
        "same rhea tokenize command again to finish them",
        folder.string(), record->shards, record->documents);
  }
  require_counted_shards(folder, *record);
  std::set<std::string> names;
  for (std::int64_t number = 0; number < record->shards; ++number) {
    names.insert(shard_path({}, number).string());
  }
  for (const std::string& name : names_in(folder)) {
    if (name.ends_with(".bin") && !name.starts_with('.') && !names.contains(name)) {
      fail_usage("{}: {} is not one of the {} shards listed in {}; move it to another folder", folder.string(), name,
                 record->shards, kShardRecordName);
    }
  }
}

}  // namespace rhea
