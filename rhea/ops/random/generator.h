// libtorch's default generators, which at::dropout() and at::randn() draw from. Rhea's own ops use core/random.h instead.
#pragma once

#include <ATen/core/Tensor.h>

#include <cstdint>
#include <vector>

namespace rhea::ops {

// Seeds the generators of the CPU and of the device, like torch.manual_seed().
void seed_generators(at::Device device, std::uint64_t seed);

// Returns the next number of the CPU's generator.
std::uint64_t draw_seed();

// Their states at one moment, like torch.get_rng_state().
class GeneratorStates {
 public:
  explicit GeneratorStates(at::Device device);
  void restore() const;

 private:
  at::Device device_;
  std::vector<at::Tensor> states_;
};

}  // namespace rhea::ops
