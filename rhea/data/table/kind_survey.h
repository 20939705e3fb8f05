// What the training cells of one output show about its kind, beyond being closed or copied.
#pragma once

#include "rhea/config/spec/column_kind.h"

#include <array>

namespace rhea {

using ValueCounts = std::map<std::string, std::int64_t>;

// Returns the common value that this one probably stands for: it is rarer and differs only in case, or is rare and one typo away.
std::optional<std::string> intended_label(const std::string& value, const ValueCounts& counts);

// Tells whether the cell may stand for a missing value, as TODO does. "None" and "N/A" are common labels.
bool is_missing_value(const std::string& cell);

class KindSurvey {
 public:
  void add(const std::string& prompt, const std::string& cell);

  // Returns the labels under this separator, or else under the one that most cells have.
  [[nodiscard]] ColumnRule as_set(const std::optional<std::string>& separator = {}) const;
  // The same labels recur in cells of different lengths, which "Paris, France" and canned sentences do not.
  [[nodiscard]] bool is_set() const;
  // Nearly all cells are numbers of one unit.
  [[nodiscard]] bool is_amount() const;
  [[nodiscard]] bool has_decimal_comma() const { return decimal_commas_ > 0; }
  [[nodiscard]] std::optional<double> median() const;
  // The cells are not code, have several words, and are long or not just the prompt's words in another form.
  [[nodiscard]] bool is_wordy() const;

 private:
  struct LabelLists {
    std::string mark;             // empty: JSON arrays
    ValueCounts separators = {};  // the mark with its spaces
    ValueCounts labels = {};
    std::map<std::string, std::set<std::size_t>> lengths = {};  // of the cells that have a label
    std::int64_t several = 0;                                   // cells with more than one

    void add(const std::string& cell);
    [[nodiscard]] bool is_full() const;
  };

  [[nodiscard]] const LabelLists& likeliest_lists() const;
  void add_words(const std::string& prompt, const std::string& cell);

  std::array<LabelLists, 4> lists_ = {{{.mark = ""}, {.mark = ";"}, {.mark = "|"}, {.mark = ","}}};
  std::vector<std::string> amounts_;
  ValueCounts units_;
  std::int64_t cells_ = 0;
  std::int64_t decimal_commas_ = 0;  // minus the decimal points
  std::int64_t code_cells_ = 0;
  std::int64_t words_ = 0;
  std::int64_t new_words_ = 0;
};

}  // namespace rhea
