// Inference in int16 on a CPU. Each matrix is merged with its adapter and packed, and takes the place of its mapped file in
// memory. Activations are fp32. Quantized matrices and experts keep their own kernels.
//
// Scoring, `predict` and `serve` all get it from here, so the same weights give the same logits.
#pragma once

#include <c10/core/ScalarType.h>

#include <memory>
#include <string_view>
#include <vector>

namespace rhea {

class Model;
struct DatasetConfig;
struct Linear;
struct Parameter;

// Tells whether int16 is faster than fp32 for this model on its device.
bool gains_from_int16(const Model& model);

// Tells whether a dtype setting means int16. "auto" and "default" do if that gains, and the run of `trained` was scored in it.
bool infers_in_int16(std::string_view dtype, const Model& model, const DatasetConfig& trained);

bool has_memory_to_pack(const Model& model);

// While it exists, the weights must not change. Without has_memory_to_pack(), each matmul packs its weight again, which is slower
// but gives the same bits. Throws UsageError on a device without the kernels.
class Int16Inference {
 public:
  explicit Int16Inference(Model& model);
  Int16Inference(const Int16Inference&) = delete;
  Int16Inference& operator=(const Int16Inference&) = delete;
  ~Int16Inference();

 private:
  void replace_matmuls();

  Model* model_;
  at::ScalarType dtype_;
  std::vector<Linear*> replaced_;
  std::vector<Parameter*> had_int16_matmuls_;
};

// Returns one if the run is scored in int16; else null.
std::unique_ptr<Int16Inference> use_scoring_precision(Model& model, const DatasetConfig& run);

}  // namespace rhea
