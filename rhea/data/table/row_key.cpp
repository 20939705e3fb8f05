#include "rhea/data/table/row_key.h"

#include "rhea/core/hash.h"
#include "rhea/data/sample_formats/prompt_hashes.h"
#include "rhea/data/table/table_example.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <unordered_set>

namespace rhea {
namespace {

constexpr std::int64_t kRowsForKey = 2000;

struct KeyCandidate {
  std::unordered_set<std::uint64_t> values;
  std::size_t text_bytes = 0;  // of the distinct values that have a letter

  void add(const std::string& cell) {
    const auto is_letter = [](unsigned char c) { return std::isalpha(c) != 0 || c > 0x7F; };
    if (values.insert(xxh64(comparable_text(cell))).second && std::ranges::any_of(cell, is_letter)) {
      text_bytes += cell.size();
    }
  }
};

std::map<std::string, KeyCandidate> find_key_candidates(const TableRecords& rows, const TableSchema& schema) {
  constexpr std::size_t kMostColumns = 256;
  std::vector<std::string> excluded = schema.output_names();
  excluded.push_back(rows.files().front().weight_column);
  std::map<std::string, KeyCandidate> candidates;
  std::int64_t seen = 0;
  rows.visit([&](const JsonView& record) {
    for (const std::string& name : other_columns(record, excluded)) {
      const std::string cell = table_cell(record, name);
      if (!cell.empty() && (candidates.size() < kMostColumns || candidates.contains(name))) {
        candidates[name].add(cell);
      }
    }
    return ++seen < kRowsForKey;
  });
  return candidates;
}

std::size_t count_distinct_rows(const TableRecords& rows, std::span<const std::string> columns) {
  std::unordered_set<std::uint64_t> hashes;
  std::int64_t seen = 0;
  rows.visit([&](const JsonView& record) {
    hashes.insert(hash_of_row(record, columns));
    return ++seen < kRowsForKey;
  });
  return hashes.size() - hashes.count(0);
}

}  // namespace

std::vector<std::string> choose_row_key(const TableRecords& rows, const TableSchema& schema,
                                        const std::vector<std::string>& earlier) {
  constexpr std::size_t kBytesOfText = 8;
  const std::size_t prompts = count_distinct_rows(rows, schema.inputs);
  const auto is_filled = [&rows](const std::string& name) { return count_distinct_rows(rows, std::span(&name, 1)) > 0; };
  if (2 * count_distinct_rows(rows, earlier) > prompts && std::ranges::all_of(earlier, is_filled)) {
    return earlier;
  }
  const auto candidates = find_key_candidates(rows, schema);
  std::vector<std::string> key;
  std::ranges::transform(candidates, std::back_inserter(key), [](const auto& entry) { return entry.first; });
  const std::size_t distinct = count_distinct_rows(rows, key);
  if (distinct < prompts) {
    return schema.inputs;  // they share a nested field with an output
  }
  std::size_t most_bytes = 0;
  for (const auto& [name, column] : candidates) {
    const bool is_text = column.text_bytes >= kBytesOfText * column.values.size();
    if (is_text && 10 * column.values.size() >= 9 * distinct && column.text_bytes > most_bytes) {
      key = {name};
      most_bytes = column.text_bytes;
    }
  }
  return key;
}

// A key that is the only input gives the hash of the prompt, and so the same split.
std::uint64_t hash_of_row(const JsonView& record, std::span<const std::string> key) {
  const std::vector<std::string> cells = table_cells(record, key);
  if (std::ranges::all_of(cells, &std::string::empty)) {
    return 0;
  }
  return xxh64(comparable_text(fmt::to_string(fmt::join(cells, "|"))));
}

}  // namespace rhea
