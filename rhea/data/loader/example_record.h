// The dataset record behind some tokens of a batch, with the columns that dataset.columns keeps.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace rhea {

// The first column of each example of a weighted dataset: the mean weight of the loader's targets. Without it, weights are
// normalized within their step.
inline constexpr std::string_view kMeanWeightColumn = "rhea_mean_weight";

struct ExampleRecord {
  std::int64_t document = 0;   // its number in its corpus, where skipped records do not count
  std::string columns = "{}";  // a JSON object
  double weight = 1;           // from dataset.weight_column
  std::size_t corpus = 0;      // in a mixture, the index of its path

  // Returns a column as a number; true and false are 1 and 0. Throws Error if it is missing or has another type.
  [[nodiscard]] double number(std::string_view column) const;
  // Returns a string column, or the JSON text of any other. Throws Error if it is missing.
  [[nodiscard]] std::string text(std::string_view column) const;
};

}  // namespace rhea
