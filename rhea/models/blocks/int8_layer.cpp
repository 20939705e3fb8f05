#include "rhea/models/blocks/int8_layer.h"

#include "rhea/models/model.h"
#include "rhea/models/moe_linear.h"

#include <c10/core/GradMode.h>

#include <algorithm>

namespace rhea {
namespace {

// The first pass of activation checkpointing has no gradients.
bool is_in_training_pass(const Model& model) {
  return model.is_training() || c10::GradMode::is_enabled();
}

struct Int8Layer {
  const Model* model;
  const Linear* linear;

  [[nodiscard]] bool is_active() const { return is_in_training_pass(*model); }

  at::Tensor operator()(const ops::Recomputable& x) const {
    if (linear->slices > 1) {
      return linear->run_slice(x);
    }
    const ops::Projection projection = projection_of(*linear);
    return (is_active() ? ops::fused_int8_linear : ops::fused_linear)(x, {&projection, 1}).front();
  }
};

const Int8Layer* int8_layer_of(const Linear& linear) {
  return linear.replacement.target<Int8Layer>();
}

}  // namespace

void set_int8_training(Model& model, bool enabled) {
  for (Linear& linear : model.linears()) {
    if (enabled && !linear.replacement) {
      linear.replacement = Int8Layer{&model, &linear};
    } else if (!enabled && !is_replaced(linear)) {
      linear.replacement = nullptr;
    }
  }
  for (const auto& layer : moe_linears(model)) {
    layer->runs_in_int8 = nullptr;
    if (enabled) {
      layer->runs_in_int8 = [&model, weight = layer->parts.front()] { return !weight->blocks && is_in_training_pass(model); };
    }
  }
}

bool trains_in_int8(const Model& model) {
  return std::ranges::any_of(model.linears(), [](const Linear& linear) { return int8_layer_of(linear) != nullptr; });
}

bool runs_in_int8(const Linear& linear) {
  const Int8Layer* layer = int8_layer_of(linear);
  return layer != nullptr && layer->is_active();
}

bool is_replaced(const Linear& linear) {
  return linear.replacement && int8_layer_of(linear) == nullptr;
}

ops::Projection projection_of(const Linear& linear) {
  return {linear.weight->weight(), linear.bias != nullptr ? linear.bias->tensor : at::Tensor(), linear.addition.get()};
}

}  // namespace rhea
