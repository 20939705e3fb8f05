// Inference in int16 or int8 on a CPU. Each matrix is merged with its adapter and packed, and takes the place of its mapped file
// in memory. Activations are fp32. Quantized matrices and experts keep their own kernels.
//
// Scoring, `predict` and `serve` all get it from here, so the same weights give the same logits.
#pragma once

#include <c10/core/ScalarType.h>

#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace rhea {

class Model;
struct DatasetConfig;
struct Linear;
struct Parameter;

// Tells whether int16 is faster than fp32 for this model on its device.
bool gains_from_int16(const Model& model);

// Tells whether a dtype setting means int16 or int8. "auto" and "default" mean int16 if that gains, and the run of `trained` was
// scored in it.
bool infers_in_integers(std::string_view dtype, const Model& model, const DatasetConfig& trained);

// Returns "int8" or "int16", for a dtype setting that means one of them.
std::string integer_precision_name(std::string_view dtype);

bool has_memory_to_pack(const Model& model, bool layers_in_int8);

// While it exists, the weights must not change. Without has_memory_to_pack(), each matmul packs its weight again, which is slower
// but gives the same bits. Throws UsageError on a device without the kernels.
class IntegerInference {
 public:
  // With the dtype "int8", only the head is in int16.
  explicit IntegerInference(Model& model, std::string_view dtype = "int16");
  IntegerInference(const IntegerInference&) = delete;
  IntegerInference& operator=(const IntegerInference&) = delete;
  ~IntegerInference();

 private:
  void replace_matmuls(bool layers_in_int8);

  Model* model_;
  at::ScalarType dtype_;
  bool trained_in_int8_;
  std::vector<Linear*> replaced_;
  std::vector<Parameter*> had_int16_matmuls_;
};

// Returns one if the run is scored in int16; else null.
std::unique_ptr<IntegerInference> use_scoring_precision(Model& model, const DatasetConfig& run);

}  // namespace rhea
