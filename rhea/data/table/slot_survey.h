// Finds the slots that responses write as null: those that other rows with the same label often fill.
#pragma once

#include "rhea/config/spec/table_spec.h"

namespace rhea {

class SlotSurvey {
 public:
  explicit SlotSurvey(std::size_t outputs) : by_value_(outputs) {}

  void add(std::span<const std::string> cells);
  // Takes as the label the column that best predicts which slots are filled, if one does.
  [[nodiscard]] NullSlots null_slots(const TableSpec& schema) const;

 private:
  struct Group {
    std::int64_t rows = 0;
    std::map<std::size_t, std::int64_t> filled = {};  // by output

    void add(std::span<const std::string> cells);
    [[nodiscard]] std::set<std::string> frequent_slots(const TableSpec& schema) const;
    [[nodiscard]] double impurity(const TableSpec& schema) const;
  };

  Group all_;
  std::vector<std::map<std::string, Group>> by_value_;  // for each output, until its values are too many for a label
};

}  // namespace rhea
