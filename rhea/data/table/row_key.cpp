#include "rhea/data/table/row_key.h"

#include "rhea/core/hash.h"
#include "rhea/core/text.h"
#include "rhea/data/sample_formats/prompt_hashes.h"
#include "rhea/data/table/table_example.h"
#include "rhea/tokenizers/text/unicode.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <unordered_set>

namespace rhea {
namespace {

constexpr std::int64_t kRowsForKey = 2000;

struct KeyCandidate {
  std::string name;
  std::unordered_set<std::uint64_t> values = {};
  std::size_t texts = 0;  // among those
};

// Identifiers have no space, and numbers and times no letter.
bool is_wording(std::string_view cell) {
  constexpr std::size_t kShortest = 8;
  const bool has_letter = std::ranges::any_of(cell, [](unsigned char c) { return std::isalpha(c) != 0; });
  const bool is_unspaced_script = std::ranges::any_of(cell, [](unsigned char c) { return c >= 0xE0; });
  const bool is_ascii = std::ranges::all_of(cell, [](unsigned char c) { return c < 0x80; });
  return cell.size() >= kShortest &&
         (is_unspaced_script || ((has_letter || !is_ascii) && cell.find(' ') != std::string_view::npos));
}

std::vector<KeyCandidate> find_key_candidates(const TableRecords& rows, const TableSpec& schema) {
  constexpr std::size_t kMostColumns = 256;
  std::vector<std::string> excluded = schema.output_names();
  excluded.push_back(rows.files().front().weight_column);
  std::vector<KeyCandidate> candidates;
  std::int64_t seen = 0;
  rows.visit([&](const JsonView& record) {
    for (const std::string& name : other_columns(record, excluded)) {
      const std::uint64_t hash = hash_of_cells(record, std::span(&name, 1));
      auto column = std::ranges::find(candidates, name, &KeyCandidate::name);
      if (hash != 0 && column == candidates.end() && candidates.size() < kMostColumns) {
        column = candidates.insert(column, {.name = name});
      }
      if (hash != 0 && column != candidates.end() && column->values.insert(hash).second && is_wording(table_cell(record, name))) {
        ++column->texts;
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
    hashes.insert(hash_of_cells(record, columns));
    return ++seen < kRowsForKey;
  });
  return hashes.size() - hashes.count(0);
}

RowKey new_row_key(const TableRecords& rows, const TableSpec& schema, std::size_t prompts) {
  std::vector<KeyCandidate> candidates = find_key_candidates(rows, schema);
  std::vector<std::string> all;
  std::ranges::transform(candidates, std::back_inserter(all), &KeyCandidate::name);
  const std::size_t distinct = count_distinct_rows(rows, all);
  if (distinct < prompts) {
    return {.columns = schema.inputs};  // they share a nested field with an output
  }
  std::erase_if(candidates, [distinct](const KeyCandidate& column) { return 100 * column.values.size() < 95 * distinct; });
  const auto text =
      std::ranges::find_if(candidates, [](const KeyCandidate& column) { return 2 * column.texts > column.values.size(); });
  if (text != candidates.end()) {
    return {.columns = {text->name}, .is_text = true};
  }
  std::ranges::sort(all);
  return {.columns = candidates.empty() ? all : std::vector{candidates.front().name}};
}

}  // namespace

RowKey choose_row_key(const TableRecords& rows, const TableSpec& schema, const TableSpec& earlier) {
  const std::size_t prompts = count_distinct_rows(rows, schema.inputs);
  const auto is_filled = [&rows](const std::string& name) { return count_distinct_rows(rows, std::span(&name, 1)) > 0; };
  if (2 * count_distinct_rows(rows, earlier.key.columns) > prompts && std::ranges::all_of(earlier.key.columns, is_filled)) {
    return earlier.key;
  }
  RowKey key = new_row_key(rows, schema, prompts);
  key.covers_history = key.is_text && earlier.outputs.empty();
  return key;
}

// A text that is the only input gives the hash of the prompt, and so the same split.
std::uint64_t hash_of_cells(const JsonView& record, std::span<const std::string> columns) {
  constexpr std::size_t kExactDigits = 15;
  std::vector<std::string> cells = table_cells(record, columns);
  if (std::ranges::all_of(cells, &std::string::empty)) {
    return 0;
  }
  for (std::string& cell : cells) {
    const auto number = cell.size() <= kExactDigits ? parse_number<double>(cell) : std::nullopt;
    cell = number ? fmt::to_string(*number) : to_normal_form(NormalForm::kNfc, cell);
  }
  return xxh64(squeezed_text(fmt::to_string(fmt::join(cells, "|"))));
}

}  // namespace rhea
