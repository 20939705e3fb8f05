// A client's class of a table's columns, as OpenAI's parse() sends it. The model writes the row as it was trained to, and the
// cells are then arranged as the class wants them: all its keys, in its order and types.
#pragma once

#include "rhea/config/spec/table_spec.h"
#include "rhea/core/json_view.h"
#include "rhea/serve/json.h"

namespace rhea::serve {

class ClientClass {
 public:
  // Returns nothing unless each property is an output or "confidence", and allows all that the model may write there.
  static std::optional<ClientClass> of_schema(const JsonView& schema, const TableSpec& table);
  // Has all outputs, in the types of their training.
  static ClientClass of_table(const TableSpec& table);

  // An empty cell is null, or "" or [] where null is not allowed.
  [[nodiscard]] Json fill(const TableSpec& table, const std::vector<std::string>& cells, double confidence) const;

  struct Property {
    std::string name;
    std::optional<std::size_t> output = {};  // none: the confidence
    std::set<std::string> types = {};        // none: any
    std::set<std::string> choices = {};      // likewise
    bool has_other_limits = false;
  };

 private:
  std::vector<Property> properties_;
};

}  // namespace rhea::serve
