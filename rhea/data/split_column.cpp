#include "rhea/data/split_column.h"

#include "rhea/core/failure.h"
#include "rhea/core/files.h"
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

// A JSON file may have the key in some records only. In a huge one, the first record decides.
bool may_mark_later_rows(const SourceFile& file) {
  if ((file.kind != SourceKind::kJsonLines && file.kind != SourceKind::kJson) || file.size == 0 ||
      file.size > kMostSearchedBytes) {
    return false;
  }
  const MappedFile mapped(file.path);
  const auto has = [&mapped](std::string_view key) {
    return memmem(mapped.bytes().data(), mapped.bytes().size(), key.data(), key.size()) != nullptr;
  };
  return has(R"("split")") || has(R"("Split")") || has(R"("SPLIT")");
}

}  // namespace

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
  SplitColumn column;
  for (std::size_t i = 0; i < rows->files().size(); ++i) {
    std::set<std::string>& values = column[rows->files()[i].path.string()];
    const bool reads_all = may_mark_later_rows(rows->files()[i]);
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
