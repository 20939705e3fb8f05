// Which files a data set consists of.
//
// A path is a file, a folder (its files and those of its subfolders, see dataset_splits.h) or a pattern with * ? [ ]. Files come
// sorted, so that the order of documents is the same on every machine. It may also name a data set on the Hugging Face hub
// (rhea/hub/hub.h). The name says what a file holds:
//
//   .jsonl .ndjson         one JSON object a line; the document is its field `text_field`
//   .json                  the same, or one array of such objects
//   .parquet .arrow        the same, with columns named by the schema
//   .csv .tsv              the same, a line each, with columns named by the first line
//   .xlsx .xlsm            the same, from one sheet of a workbook
//   .bin                   a shard of token ids as llm.c writes them (llmc_shard.h), or with NAME.idx beside NAME.bin a data set
//                          of Megatron-LM (megatron.h); not mixed with text in one data set
//   anything else          text; the whole file is one document, or many with `document_start`
//
// Text, JSON, CSV and TSV may be compressed: .gz, .dz (gzip), .zst (Zstandard) or .bz2 (bzip2).
//
// Hidden files and folders are skipped, and so is what git ignores (git_ignore.h) and what runs have written. A name that ends in
// .unfinished belongs to a file that is still being written, and is never read. A folder with .shards.json is read only when its
// shards are complete (shard_record.h).
#pragma once

#include <cstdint>
#include <filesystem>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

namespace rhea {

class HubDataset;
class SampleFormat;

struct SourceOptions {
  std::vector<std::string> paths = {};
  // Of a folder that is a Hugging Face data set (dataset_splits.h). Empty: train, if it has splits.
  std::string split = {};
  // Of rows: the name of the field that holds the document.
  std::string text_field = "text";
  // Of text: a multiline PCRE2 expression. A document begins at each match ("^\\S" for WordNet).
  std::string document_start = {};
  // Makes samples of rows; null: the field `text_field` is the document.
  std::shared_ptr<const SampleFormat> format = {};
  // What will be put around the documents. Where one begins or ends with it already, that is left out.
  std::optional<std::int32_t> bos_id = {}, eos_id = {};
  std::string text_field_option = "dataset.text_key=";  // as messages advise to type it
  // A subset of a Hugging Face dataset (dataset_card.h) or a sheet of a workbook. Applies to the paths that have such.
  std::string subset = {};
  bool subset_must_apply = true;  // to at least one path
  // Of records: the columns to keep with each document ("*": all), and the one with its weight.
  std::vector<std::string> columns = {};
  std::string weight_column = {};
  std::map<std::string, std::string> hub_commits = {};  // for these paths on the hub, instead of their revisions
};

// Marks a folder whose files can all be made again (bford.info/cachedir). Ours hold tokens and tokenizers.
inline constexpr const char* kCacheTag = "CACHEDIR.TAG";

enum class SourceKind { kText, kJsonLines, kJson, kCsv, kTsv, kParquet, kArrow, kTokenShard, kXlsx };

// Rows with named fields: record_reader.h reads them.
inline bool is_records(SourceKind kind) {
  return kind != SourceKind::kText && kind != SourceKind::kTokenShard;
}

struct SourceFile {
  std::filesystem::path path;
  SourceKind kind = SourceKind::kText;
  std::uint64_t size = 0;          // bytes on disk
  std::int64_t modified = 0;       // nanoseconds, of the file's clock
  std::string sheet = {};          // of a workbook, or else the rows with this value in the column "split"; empty: the default
  std::string weight_column = {};  // as in SourceOptions
  std::string sheet_of_rows = {};  // where `sheet` chooses rows; empty: the default sheet

  std::filesystem::path folder() const { return path.has_parent_path() ? path.parent_path() : std::filesystem::path("."); }
};

// Throws UsageError for kinds that are not read.
SourceKind kind_of(const std::filesystem::path& path);

// The files of each path in turn, sorted (those of a saved data set in its own order). Throws UsageError for a path without
// files, for incomplete shards, and for a mixture of text and shards.
std::vector<SourceFile> find_sources(const SourceOptions& options, bool names_stray_files = true);

// Returns all files on this machine that the paths may stand for, whatever their split. Ignores a path without any.
// For a dataset on the hub, see downloads_of().
std::vector<std::filesystem::path> local_files_of(std::span<const std::string> paths);

// A file of a dataset that need not be on disk yet.
struct ListedFile {
  SourceFile file;
  std::shared_ptr<const HubDataset> hub = {};  // null: it is a local file
  std::string checksum = {};                   // on the hub
};

using Revisions = std::map<std::string, std::string>;  // the commit of each path on the hub

// Returns the same files without downloading them. A path in `pinned` is listed at that commit.
std::vector<ListedFile> list_sources(const SourceOptions& options, const Revisions& pinned = {}, bool names_stray_files = true);

}  // namespace rhea
