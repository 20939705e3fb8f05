// The validations in a run's metrics.jsonl.
#pragma once

#include <cstdint>
#include <filesystem>
#include <optional>
#include <span>
#include <vector>

namespace rhea {

struct RunSpec;

struct ValidationPoint {
  std::int64_t step = 0;
  double loss = 0;
  std::int64_t tokens = 0;
  std::optional<double> bits_per_byte = {};  // only pre-training has it
};

// `run` is a run's folder or its metrics.jsonl. Skips broken lines and losses that are not finite; a missing file has none.
std::vector<ValidationPoint> read_validations(const std::filesystem::path& run);
// Returns those that can stand for the run that `spec` describes: the ones of its last stage, and none if it has stopped
// validating.
std::vector<ValidationPoint> validations_of_last_stage(const std::filesystem::path& run, const RunSpec& spec);

// A resume may change the validation set. It is known by the numbers of its tokens and its bytes.
bool has_same_set(const ValidationPoint& a, const ValidationPoint& b);

// Returns the validation with the lowest loss among those on the set of the last. Of equals, the latest wins. There must be one.
ValidationPoint best_validation(std::span<const ValidationPoint> history);

}  // namespace rhea
