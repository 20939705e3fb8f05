#include "rhea/data/split_column.h"

#include "rhea/core/failure.h"
#include "rhea/data/files/data_formats.h"
#include "rhea/data/files/input_buffer.h"
#include "rhea/data/readers/field_names.h"
#include "rhea/data/readers/passages.h"
#include "rhea/data/readers/split_records.h"
#include "rhea/data/resolved_dataset.h"
#include "rhea/data/table/table_records.h"
#include "rhea/hub/hub.h"
#include "rhea/hub/split_names.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <cstring>

namespace rhea {
namespace {

constexpr std::uint64_t kMostSearchedBytes = std::uint64_t{1} << 30;

bool is_compressed_source(const SourceFile& file) {
  return is_compressed_suffix(file.path.extension().string());
}

bool has_split_key(const SourceFile& file) {
  constexpr std::string_view kKeys[] = {R"("split")", R"("Split")", R"("SPLIT")"};
  std::string window;
  const auto has = [&window](std::string_view key) {
    return memmem(window.data(), window.size(), key.data(), key.size()) != nullptr;
  };
  for (InputBuffer input(open_byte_stream(file.path)); input.refill(); input.use(input.rest().size())) {
    window.erase(0, window.size() - std::min(window.size(), kKeys[0].size()));  // a key may span two reads
    window += input.rest();
    if (std::ranges::any_of(kKeys, has)) {
      return true;
    }
  }
  return false;
}

// A JSON file may have the key in some records only. In a huge one, the first record decides.
bool may_mark_later_rows(const SourceFile& file, bool may_decompress) {
  bool has_key = false;
  if (holds_json(file.kind) && (is_compressed_source(file) ? may_decompress : file.size <= kMostSearchedBytes)) {
    failure_of([&] { has_key = has_split_key(file); });  // whoever reads the records reports a damaged file
  }
  return has_key;
}

}  // namespace

bool can_decode_in_advance(std::span<const SourceFile> files) {
  constexpr std::uint64_t kUsualCompression = 4;
  std::uint64_t bytes = 0;
  for (const SourceFile& file : files) {
    bytes += file.size * (is_compressed_source(file) ? kUsualCompression : 1);
  }
  return bytes <= kMostSearchedBytes;
}

std::string split_named_by(const std::string& name) {
  std::vector<std::string> words = singular_words(name);
  for (std::string& word : words) {
    for (const std::string_view filler : {"set", "data", "split"}) {
      word.resize(word.size() - (word.ends_with(filler) ? filler.size() : 0));
    }
  }
  std::erase(words, "");
  const std::string joined = fmt::to_string(fmt::join(words, ""));
  if (std::ranges::count(words, "test") + std::ranges::count(words, "testing") > 0 ||
      joined.find("holdout") != std::string::npos || joined.find("heldout") != std::string::npos) {
    return "test";
  }
  if (std::ranges::count(words, "validation") > 0) {
    return "validation";
  }
  return words.size() == 1 ? split_keyword(joined) : "";
}

SplitColumn read_split_column(const DatasetConfig& dataset) {
  constexpr std::size_t kMostSplits = 32;
  const auto rows = table_records(dataset);
  const bool may_decompress = can_decode_in_advance(rows->files());
  SplitColumn column;
  for (std::size_t i = 0; i < rows->files().size(); ++i) {
    std::set<std::string>& values = column[rows->files()[i].path.string()];
    const bool reads_all = may_mark_later_rows(rows->files()[i], may_decompress);
    rows->visit_file(i, [&](const JsonView& record) {
      const std::optional<std::string> value = split_of_record(record);
      values.insert(value.value_or(""));
      return (value || reads_all) && values.size() <= kMostSplits;
    });
  }
  return column;
}

std::string value_that_means(const std::set<std::string>& values, std::string_view split) {
  const auto means_it = [split](const std::string& value) {
    return split_named_by(value) == split || split_keyword(value) == split;
  };
  const auto found = std::ranges::find_if(values, means_it);
  return found == values.end() ? "" : *found;
}

std::optional<SplitColumn> read_split_column_of_stream(const DatasetConfig& dataset) {
  std::optional<SplitColumn> column;
  if (dataset.streaming && !dataset.path.empty() && std::ranges::none_of(dataset.path, is_hub_dataset)) {
    failure_of([&] {  // a damaged file stops a stream only when its turn comes
      if (total_bytes(dataset_files(dataset, dataset.path)) <= kMostSearchedBytes) {
        column = read_split_column(dataset);
      }
    });
  }
  return column;
}

bool has_local_records(const DatasetConfig& dataset) {
  return std::ranges::none_of(dataset.path, is_hub_dataset) &&
         std::ranges::any_of(dataset_files(dataset, dataset.path), is_records, &SourceFile::kind);
}

}  // namespace rhea
