// Quantization with error compensation (GPTQ, Frantar et al. 2023). Columns are rounded one by one, and the later ones make up
// for the error that the earlier ones cause on a layer's actual inputs. The weights first make up for the errors of earlier
// layers, as in GPTAQ (Li et al. 2025).
#pragma once

#include "rhea/core/ggml_type.h"

#include <ATen/core/Tensor.h>

namespace rhea::ops {

// The Hessian H = x^T x of a layer's inputs, factored as feedback diag(importance) feedback^T.
struct InputStatistics {
  at::Tensor order;       // [in] int64: the columns, those with the largest inputs first
  at::Tensor feedback;    // [in, in] in that order, unit upper triangular
  at::Tensor importance;  // [in] in the columns' own order: the cost of a rounding error that remains after compensation
  at::Tensor correction;  // [in, in]: x + x correction is the least-squares estimate of the exact inputs
};

// Both are [..., in] on the CPU: what the layer gets in the quantized model, and in the unquantized one. Throws Error if they are
// not finite.
InputStatistics input_statistics(const at::Tensor& inputs, const at::Tensor& exact_inputs);

// Returns what quantize() does for weight [out, in] fp32, with blocks that keep the layer's outputs close instead of its weights.
// `is_stochastic`: it rounds as quantize_stochastically() does.
at::Tensor quantize_calibrated(const at::Tensor& weight, GgmlType type, const InputStatistics& statistics,
                               bool is_stochastic = false);

}  // namespace rhea::ops
