// A comparison on some of its examples.
#pragma once

#include "rhea/eval/verdict/scoreboard.h"

#include <memory>
#include <vector>

namespace rhea {

using ExampleMarks = std::vector<bool>;

class Subset {
 public:
  // Leaves out the marked examples, which must not be all.
  Subset(const Scoreboard& all, const ExampleMarks& left_out);

  [[nodiscard]] Scoreboard board() const { return {kind_, models_, checks_, inputs_, table_, details_}; }

 private:
  TaskKind kind_;
  std::vector<ModelResults> models_;
  std::vector<std::shared_ptr<const ResponseChecks>> checks_;
  std::vector<std::int64_t> inputs_;
  const TableTask* table_;
  ResultDetails details_;
};

}  // namespace rhea
