#include "rhea/finetune/export/load_to_export.h"

#include "rhea/checkpoint/spill.h"
#include "rhea/pretrained/adapter.h"
#include "rhea/pretrained/quantization/quantize_model.h"
#include "rhea/pretrained/quantize_on_load.h"

#include <algorithm>
#include <utility>

namespace rhea {
namespace {

class SpilledWeights : public WeightSource {
 public:
  SpilledWeights(const Pretrained& source, const Model& shapes, std::filesystem::path destination)
      : source_(&source), shapes_(&shapes), destination_(std::move(destination)) {}

  [[nodiscard]] std::vector<std::string> names() const override { return source_->weights->names(); }
  [[nodiscard]] std::string name_in_file(const std::string& name) const override { return source_->weights->name_in_file(name); }

  [[nodiscard]] ops::Weight load(const std::string& name) const override {
    constexpr std::size_t kMostHeldBytes = std::size_t{16} << 20;
    ops::Weight weight = load_weight(*source_, *shapes_, *std::ranges::find(shapes_->parameters(), name, &Parameter::name));
    if (weight.tensor.dim() > 1 && !is_file_backed(weight.tensor)) {
      loaded_bytes_ += weight.tensor.nbytes();
      weight.tensor = loaded_bytes_ > kMostHeldBytes ? spill_beside(weight.tensor, destination_) : weight.tensor;
    }
    return weight;
  }

 private:
  const Pretrained* source_;
  const Model* shapes_;
  std::filesystem::path destination_;
  mutable std::size_t loaded_bytes_ = 0;
};

}  // namespace

std::unique_ptr<Model> load_to_export(const Pretrained& source, const std::filesystem::path& destination) {
  auto model = build_model(source);
  Pretrained spilled = source;
  spilled.quantization.clear();
  spilled.weights = std::make_shared<SpilledWeights>(source, *model, destination);
  load_weights(*model, spilled, at::kCPU);
  load_adapter(*model, source);
  quantize_as_trained(*model, source);
  return model;
}

}  // namespace rhea
