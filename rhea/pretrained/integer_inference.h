// Inference in int16 or int8 on a CPU. Each matrix is merged with its adapter and packed, and takes the place of its mapped file
// in memory. Activations are fp32. Quantized matrices and experts keep their own kernels.
//
// Scoring, `predict` and `serve` all get it from here, so the same weights give the same logits.
#pragma once

#include "rhea/ops/matmul_format.h"

#include <c10/core/ScalarType.h>

#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace rhea {

class Model;
namespace ops {
class PanelCache;
}

// Tells whether int16 is faster than fp32 for this model on its device.
bool gains_from_int16(const Model& model);

// Tells whether a dtype setting means int16 or int8. "auto" and "default" mean int16 if that gains and fits into memory.
bool infers_in_integers(std::string_view dtype, const Model& model);

// Returns "int8" or "int16", for a dtype setting that means one of them.
std::string integer_precision_name(std::string_view dtype);

// Throws UsageError on a device without the kernels.
class IntegerInference {
 public:
  // Takes a dtype for which infers_in_integers() holds. With "int8", only the head is in int16.
  explicit IntegerInference(Model& model, std::string_view dtype = "int16");
  IntegerInference(const IntegerInference&) = delete;
  IntegerInference& operator=(const IntegerInference&) = delete;
  ~IntegerInference();

  // If false, memory is short and each matmul packs its weight again, which is slower but gives the same bits.
  [[nodiscard]] bool keeps_weights() const { return keeps_weights_; }

 private:
  Model* model_;
  at::ScalarType dtype_;
  bool keeps_weights_ = false;
  std::vector<std::pair<ops::IntegerFormats, std::shared_ptr<ops::PanelCache>>> of_training_;  // for each parameter
};

// Returns one if that gains; else null.
std::unique_ptr<IntegerInference> use_scoring_precision(Model& model);

}  // namespace rhea
