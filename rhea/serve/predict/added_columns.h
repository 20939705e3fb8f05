// The columns that `rhea predict` adds to each row: the response or a table's outputs, their confidences, and a note. What
// training needs to read a draft as it was written comes last: its reasoning, and the tools that the model had.
#pragma once

#include "rhea/config/spec/table_spec.h"
#include "rhea/serve/predict/predictor.h"

namespace rhea {

class AddedColumns {
 public:
  // Throws UsageError if the rows have predict.column. Other names get the prefix "predicted_" where the rows have them.
  // `rows` must outlive this object.
  AddedColumns(const PredictConfig& config, const PromptRows& rows);

  [[nodiscard]] const std::vector<std::string>& names() const { return names_; }
  [[nodiscard]] CellType type(std::size_t column) const { return types_[column]; }

  // Returns a cell per column, or nothing where it has no value.
  [[nodiscard]] std::vector<std::optional<std::string>> cells(const Prediction& prediction) const;

 private:
  [[nodiscard]] bool is_taken(const std::string& name) const;
  void add(std::string name, CellType type);
  void add_outputs();
  void add_columns_of_drafts();

  const PromptRows* rows_;
  bool has_outputs_ = false;
  bool has_response_ = false;
  bool has_reasoning_ = false;
  bool has_tools_ = false;
  std::vector<std::string> names_;
  std::vector<CellType> types_;
};

}  // namespace rhea
