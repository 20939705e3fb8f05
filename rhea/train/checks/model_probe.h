// Tells whether another model computes what a trained one does, from their log-probabilities of one random sequence.
#pragma once

#include <ATen/core/Tensor.h>

#include <cstdint>
#include <functional>
#include <string>

namespace rhea {

class Model;
struct Layout;

// Runs one pass without gradients on all ranks, and returns its result; in a pipeline, that of the last stage.
at::Tensor run_one_pass(const Layout& layout, const std::function<at::Tensor()>& pass);

class ModelProbe {
 public:
  // Runs the trained model. A collective.
  ModelProbe(Model& trained, const Layout& layout, std::int64_t length);

  // Returns how `other` differs; empty if rounding explains it. That is measured between `other` in its precision and in fp32,
  // where it stays. With `is_rounded`, its weights may be rounded too. Another device is allowed as much.
  [[nodiscard]] std::string difference(Model& other, bool is_rounded = false) const;

 private:
  [[nodiscard]] at::Tensor run(Model& model) const;

  at::Tensor tokens_;
  at::Tensor logprobs_;
  at::Device device_;
  bool is_alone_;  // else `other` may all-gather weights, so all ranks must run it equally often
};

}  // namespace rhea
