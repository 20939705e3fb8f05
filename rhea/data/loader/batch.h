// One microbatch in host memory. The training loop makes tensors of it.
#pragma once

#include "rhea/data/loader/example_record.h"

#include <cstdint>
#include <vector>

namespace rhea {

inline constexpr std::int64_t kIgnoredLabel = -100;  // PyTorch's ignore_index: not a target

struct Batch {
  std::int64_t rows = 0;
  std::int64_t seq_len = 0;
  std::vector<std::int64_t> tokens;  // [rows, seq_len]
  std::vector<std::int64_t> labels;  // [rows, seq_len] the next token, or kIgnoredLabel
  std::vector<std::int32_t>
      document_starts;            // [rows, seq_len] where in the row the token's document begins; empty without document_mask
  std::int64_t valid_labels = 0;  // labels that are not kIgnoredLabel
  bool share_prefixes = false;    // as in ModelInputs
  std::vector<ExampleRecord> examples = {};
  std::vector<std::int32_t> example_of = {};  // [rows, seq_len] each label's index in `examples`; -1: padding. May be empty
  bool is_weighted = false;                   // the dataset has a weight column
};

}  // namespace rhea
