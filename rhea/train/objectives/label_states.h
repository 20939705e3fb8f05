// The last hidden states of many short sequences, without gradients.
#pragma once

#include "rhea/data/loader/batch.h"

#include <ATen/core/Tensor.h>

#include <functional>
#include <span>
#include <vector>

namespace rhea {

class Model;

// Returns [labels, dim] for each batch, which has one row. Several rows share a pass, and with it their prefix. `on_progress`
// gets the fraction that is done.
std::vector<at::Tensor> states_at_labels(Model& model, std::span<const Batch> rows,
                                         const std::function<void(double)>& on_progress);

// Returns the places of the labels among the flattened tokens, as [labels] int64 on their device.
at::Tensor positions_of_labels(const at::Tensor& labels);

}  // namespace rhea
