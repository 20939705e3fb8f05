// How a row of a table becomes a user message and a response, and a response cells again. Trained models depend on this layout.
#pragma once

#include "rhea/config/spec/table_spec.h"
#include "rhea/core/json_view.h"

#include <optional>
#include <span>

namespace rhea {

// Returns a cell as the same text from every kind of file, without outer spaces. Empty if it is missing or null.
std::string table_cell(const JsonView& record, std::string_view column);
std::vector<std::string> table_cells(const JsonView& record, std::span<const std::string> columns);

// Returns the spelling that all labels share which differ only in Unicode form, or in the kinds and number of their spaces.
std::string plain_label(std::string_view cell);

// Gives the label that a cell stands for. A stored model may have learned another spelling than the plain one.
class LabelSpellings {
 public:
  explicit LabelSpellings(const OutputColumn& column);

  // Returns the cell itself if the column has no labels.
  [[nodiscard]] std::string label_of(const std::string& cell) const;
  // Returns all that label_of() depends on.
  [[nodiscard]] std::vector<std::string> identity() const;

 private:
  bool has_labels_;
  std::map<std::string, std::string> others_;  // the labels that are not plain, by their own and their plain spelling
};

// Returns the only input as it is, or a line "name: value" for each of several that is not empty.
std::string table_prompt(std::span<const std::string> names, std::span<const std::string> cells);

// Returns the only output as it is, or several as a JSON object. Slots come last, and empty cells are left out, except as
// TableSpec::nulls says.
std::string table_response(const TableSpec& schema, std::string_view prompt, std::span<const std::string> cells);
// Returns the same as the model writes it, which may be as lines (response_lines.h).
std::string written_response(const TableSpec& schema, std::string_view prompt, std::span<const std::string> cells);

// Returns a cell per output; nothing if the response is not the JSON object that it should be.
std::optional<std::vector<std::string>> cells_of_response(const TableSpec& schema, std::string response);

// Returns where the prompt has the cell's text, other than inside a word; npos if nowhere.
std::size_t find_quotation(std::string_view prompt, std::string_view cell, std::size_t from = 0);

// Returns the record's columns in which none of `used` lies.
std::vector<std::string> other_columns(const JsonView& record, std::span<const std::string> used);

}  // namespace rhea
