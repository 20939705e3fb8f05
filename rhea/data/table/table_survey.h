// What one pass over the rows of a table shows about its outputs.
#pragma once

#include "rhea/core/json_view.h"
#include "rhea/data/table/kind_survey.h"
#include "rhea/data/table/slot_survey.h"

#include <functional>
#include <unordered_set>

namespace rhea {

inline constexpr std::int64_t kRowsOfEvidence = 20;     // fewer show neither that a set is closed nor that a column is required
inline constexpr std::size_t kClosedSetBytes = 40'000;  // of all columns; the schema of a grammar may have 64 KiB
inline constexpr std::int64_t kRowsPerSingleton = 200;

class TableSurvey {
 public:
  TableSurvey(std::vector<std::string> inputs, std::vector<std::string> outputs);

  // In a file with types, a string is text whatever it spells, unless all cells of a new column spell JSON objects.
  void add(const JsonView& record, bool has_types, const std::set<std::uint64_t>& held_out);
  void add_row(const std::string& prompt, std::span<const std::string> cells, const std::function<bool(std::size_t)>& is_text,
               const std::set<std::uint64_t>& held_out);

  // `earlier` is what the model was trained on before, if anything. Its columns only widen, and if they are the same, its layout
  // of responses stays. With the same rows, the result is `earlier` again.
  [[nodiscard]] TableSpec spec(const TableSpec& earlier, bool writes_nulls) const;

  // Gives each output of a spec() its kind, and the constraints of that: the `given` one, the earlier one, or what the rows show.
  // Throws UsageError if the cells cannot be of a given kind.
  void describe_columns(TableSpec& table, const TableSpec& earlier, const std::map<std::string, ColumnKind>& given) const;

 private:
  // Counts the cells of a column that are not empty.
  struct CellCounts {
    std::int64_t filled = 0;
    std::int64_t quoted = 0;  // from the prompt

    void add(bool is_quoted);
    [[nodiscard]] bool is_extracted() const { return 10 * quoted >= 8 * filled; }
  };

  struct Column {
    std::set<CellType> types;
    bool has_only_objects = true;  // which may stand in strings
    CellCounts all;
    CellCounts trained;
    std::map<std::string, std::int64_t> values;  // of the training rows, until they are too many
    std::size_t value_bytes = 0;
    KindSurvey kind;

    void add_trained(const std::string& cell, bool is_quoted);
    [[nodiscard]] bool is_closed() const;
    [[nodiscard]] bool has_class_numbers() const;
    [[nodiscard]] bool is_label(CellType type) const;
    [[nodiscard]] ColumnKind measured_kind(const OutputColumn& column, bool is_new) const;
    [[nodiscard]] ColumnRule rule_of(ColumnKind wanted, const std::string& name, const ColumnRule& earlier) const;
    [[nodiscard]] bool stays_closed(const OutputColumn& earlier) const;
    [[nodiscard]] std::vector<std::string> values_with(std::span<const std::string> earlier) const;
  };

  [[nodiscard]] OutputColumn new_column(std::size_t output) const;
  [[nodiscard]] OutputColumn widened_column(std::size_t output, const OutputColumn& earlier, bool keeps_layout) const;
  [[nodiscard]] std::vector<std::string> copied_columns(const TableSpec& spec, const TableSpec& earlier) const;

  std::vector<std::string> inputs_;
  std::vector<std::string> outputs_;
  std::vector<Column> columns_;
  SlotSurvey slots_;
  std::int64_t rows_ = 0;
  std::unordered_set<std::uint64_t> trained_rows_;  // a duplicate is no evidence
};

}  // namespace rhea
