// What turns a validation loss into bits per byte, which are comparable across tokenizers.
#pragma once

#include <cstdint>
#include <optional>

namespace rhea {

class DataLoader;
class Tokenizer;
struct ValidationResult;

struct HeldOutText {
  std::int64_t bytes = 0;  // of the targets; special tokens have none
  std::int64_t targets = 0;
  double zstd_bits_per_byte = 0;  // at level 19, on the first megabyte of this text alone
};

// Returns nothing without a text, or for an objective with metrics of its own.
std::optional<double> bits_per_byte_of(const ValidationResult& result, const HeldOutText* text);

// Reads what all ranks validate on in `max_steps` steps (negative: all). Of a very large set it reads only the beginning.
HeldOutText measure_held_out_text(const DataLoader& validation, std::int64_t max_steps, const Tokenizer& tokenizer);

}  // namespace rhea
