// The steps that `rhea export` adds for a quantized GGUF file: choosing its blocks, and checking what they cost.
#pragma once

#include "rhea/core/ggml_type.h"
#include "rhea/pretrained/pretrained.h"

#include <filesystem>
#include <string>

namespace rhea {

struct QuantizedExport {
  GgmlType type;
  std::string calibration = {};  // a data file, "none", or empty for the run's training data
};

// How the blocks were chosen.
enum class Rounding : std::uint8_t { kNearest, kCalibrated, kTrained };

// Merges and quantizes the model of `source`, which is on the CPU. Without a usable run, it rounds to nearest and says so.
// Throws Error for a calibration file that cannot be used.
Rounding quantize_for_export(Model& model, const Pretrained& source, const QuantizedExport& options);

// Scores the written file of a fine-tune, and warns with the remedy if it is worse. Never fails for lack of data.
void check_quantized_export(const Pretrained& source, const std::filesystem::path& gguf, GgmlType type, Rounding rounding);

}  // namespace rhea
