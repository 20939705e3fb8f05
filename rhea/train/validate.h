// The loss on a validation set: sum of cross entropy over sum of targets, over the whole set and all ranks.
#pragma once

#include "rhea/train/objectives/objective.h"

#include <c10/core/Device.h>

#include <cstdint>
#include <functional>
#include <optional>

namespace rhea {

class DataLoader;
class Model;
struct Layout;

// What a token costs without the backward pass, relative to a token of LoRA training.
inline constexpr double kForwardCost = 0.5;

struct ValidationResult {
  double loss = 0.0;         // nats a token
  std::int64_t targets = 0;  // of all ranks
  std::int64_t tokens = 0;   // that the model saw, on all ranks
  double seconds = 0.0;
  NamedMetrics metrics = {};          // the objective's, as means
  NamedMetrics loss_by_dataset = {};  // of validate_each()
};

// One pass (max_steps < 0) or the first max_steps steps of each rank. Starts at the loader's beginning every time.
// Changes nothing in the model. Nothing when a rank was asked to stop meanwhile. Throws Error when the set has no target.
// The default objective is cross entropy; `targets` counts its items. on_progress gets the fraction that is done.
std::optional<ValidationResult> validate(Model& model, DataLoader& loader, std::int64_t max_steps, const Layout& layout,
                                         at::Device device, const Objective& objective = {},
                                         const std::function<void(double)>& on_progress = {});

// Validates on each of the loader's corpora alone, for max_steps each, and returns the result of all together.
std::optional<ValidationResult> validate_each(Model& model, const DataLoader& loader, std::int64_t max_steps,
                                              const Layout& layout, at::Device device, const Objective& objective);

// Rewinds the loader, and returns the steps that a validation takes.
std::int64_t validation_steps(DataLoader& loader, std::int64_t max_steps);

}  // namespace rhea
