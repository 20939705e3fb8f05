// How long a step will take on this machine, known before the run has any weights.
#pragma once

#include "rhea/ops/matmul_format.h"

#include <c10/core/Device.h>
#include <c10/core/ScalarType.h>

namespace rhea {

class Model;
struct PretrainConfig;
struct RunPlace;

// Returns the FLOP/s of this process's threads in the matmuls of that precision, over both passes.
double measure_cpu_peak(at::ScalarType dtype, const ops::IntegerFormats& formats);

// Returns the FLOP/s that the training steps of a large model reach, as a fixed fraction of the measured peak. `shapes` has its
// compute dtype.
double estimate_training_flops(const Model& shapes, at::Device device);

// Times steps on random tokens for about `seconds`. If the model is too large for that, it estimates them from its FLOPs. It does
// not count communication between ranks.
double pretraining_step_seconds(const PretrainConfig& config, const RunPlace& place, double seconds);

}  // namespace rhea
