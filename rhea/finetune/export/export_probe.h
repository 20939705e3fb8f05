// Checks an export against the model that it was made from, by the log-probabilities of a few tokens: those of the run's held-out
// examples, or else of a fixed text. It finds an export that is broken, or that has lost its fine-tuning.
#pragma once

#include "rhea/finetune/export/quantized_export.h"

#include <ATen/core/Tensor.h>

namespace rhea {

class ExportProbe {
 public:
  // Runs the model of `original` and its base. Call it before the weights are quantized.
  ExportProbe(Model& model, const DescribedModel& original, const std::filesystem::path& destination, bool reads_held_out);

  // Loads the export as a command would. Throws Error if it differs by more than rounding to `type` explains, or is closer to the
  // base than to the run.
  void require_match(const WrittenExport& written, GgmlType type) const;

 private:
  at::Tensor tokens_;
  at::Tensor of_run_;
  at::Tensor of_base_;  // undefined: it is no fine-tune, or its base is gone
};

}  // namespace rhea
