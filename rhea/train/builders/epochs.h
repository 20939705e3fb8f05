// The number of epochs that dataset.epochs=-1 stands for. benchmarks/README.md has the measurements behind the rules.
#pragma once

#include <cstdint>

namespace rhea {

struct DatasetSize {
  std::int64_t documents = 0;
  std::int64_t tokens = 1;  // at least 1
  std::int64_t targets = 0;
  std::int64_t step_tokens = 1;
};

// Tells whether the responses are about as short as labels.
bool has_short_answers(const DatasetSize& size);

// Returns the length of a run without eval.find_length. `small_dataset_epochs` is the key's value.
std::int64_t fixed_epochs(const DatasetSize& size, std::int64_t small_dataset_epochs);

// Returns the cap of eval.find_length. Most small datasets reach it, because too few examples are held out to end them earlier.
std::int64_t most_epochs(const DatasetSize& size, std::int64_t small_dataset_epochs);

}  // namespace rhea
