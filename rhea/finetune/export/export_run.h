// What a quantized export does with the run that it comes from: calibrating on its training data, and scoring the written file
// on its held-out examples.
#pragma once

#include "rhea/eval/tasks/task.h"
#include "rhea/pretrained/pretrained.h"

#include <filesystem>
#include <optional>
#include <string>

namespace rhea {

// Returns the fine-tuning run or checkpoint that `model` is, or whose adapter/ or model/ it is.
std::optional<std::filesystem::path> finetune_run_of(const std::filesystem::path& model);

// Returns the examples to calibrate on: those of `data_path`, or if that is empty the training examples of the run.
Task calibration_task(const Pretrained& source, const Tokenizer& tokenizer, const std::optional<std::filesystem::path>& run,
                      const std::string& data_path);

// Scores `source` and its export, and prints both. Returns what got worse beyond noise, such as "accuracy falls from 70.0 % to
// 50.0 %", or nothing. Throws Error if the run's held-out examples cannot be read.
std::optional<std::string> score_export(const Pretrained& source, const std::filesystem::path& run,
                                        const std::filesystem::path& gguf);

}  // namespace rhea
