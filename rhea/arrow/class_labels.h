// The names of ClassLabel features, which the datasets library keeps in a schema's metadata.
#pragma once

#include <arrow/type_fwd.h>

#include <string>
#include <string_view>
#include <vector>

namespace rhea {

// Mirrors the nesting of structs. A list has the labels of its elements.
struct ClassLabels {
  std::string field;
  std::vector<std::string> names;
  std::vector<ClassLabels> members;

  // Returns null if the member has no labels at any depth.
  [[nodiscard]] const ClassLabels* find(std::string_view member) const;
};

// Returns labels whose members are the columns. Throws Error for corrupt metadata.
ClassLabels read_class_labels(const std::string& path, const arrow::Schema& schema);

}  // namespace rhea
