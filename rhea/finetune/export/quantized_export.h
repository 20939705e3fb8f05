// The steps that `rhea export` adds for a quantized GGUF file: choosing its blocks, and checking what they cost.
#pragma once

#include "rhea/core/ggml_type.h"
#include "rhea/eval/tasks/task.h"
#include "rhea/pretrained/described_model.h"

#include <filesystem>
#include <string>

namespace rhea {

struct QuantizedExport {
  GgmlType type;
  std::string calibration = {};            // a data file, "none", or empty for the run's training data
  std::filesystem::path destination = {};  // calibrated layers wait on its disk
};

// How the blocks were chosen.
enum class Rounding : std::uint8_t { kNearest, kCalibrated, kTrained };

// Calibrates the model of `original`, which is on the CPU. Without a run, it leaves the rounding to save_gguf(), and says
// so. Throws Error for calibration data that cannot be used.
Rounding quantize_for_export(Model& model, const DescribedModel& original, const QuantizedExport& options);

// An export that waits for its checks.
struct WrittenExport {
  std::filesystem::path path;
  std::string name;  // that it will have
};

// Returns about `count` tokens from the ends of the run's held-out examples. Throws Error if there are none.
std::vector<std::int64_t> ends_of_held_out(const DescribedModel& original, std::int64_t count);

struct ExportCheck {
  enum class Status : std::uint8_t { kPassed, kNotChecked, kFailed };  // from best to worst
  Status status = Status::kPassed;
  std::string reason = {};
};

// Scores the written file of a fine-tuning run, and prints its scores beside those of `original`. Never throws for lack of data.
ExportCheck check_export(const DescribedModel& original, const WrittenExport& gguf);

// Logs the answer of that check. Throws Error, with the remedy, if it has failed.
void check_quantized_export(const DescribedModel& original, const WrittenExport& gguf, GgmlType type, Rounding rounding);

// For a table model, says what other programs must be given, and what it scores without Rhea's constraints.
void describe_table_export(const DescribedModel& original, const WrittenExport& gguf, bool evaluates);

}  // namespace rhea
