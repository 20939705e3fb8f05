// Rectified flow: the model sees an image that is mixed with noise, (1 - t) image + t noise, and predicts noise - image.
#pragma once

#include "fashion_mnist.h"
#include "flux.h"

#include <rhea/core/random.h>
#include <rhea/train/plan/indexed_plan.h>

#include <ATen/core/grad_mode.h>
#include <ATen/ops/empty.h>
#include <ATen/ops/eye.h>
#include <ATen/ops/special_ndtr.h>
#include <ATen/ops/zeros_like.h>

namespace flow {

// [images, 28, 28] -> [images, 49, 16]
inline Tensor to_patches(const Tensor& images) {
  const std::int64_t count = images.size(0);
  return images.view({count, kGrid, kPatchSide, kGrid, kPatchSide}).transpose(2, 3).reshape({count, kPatches, kPatchSize});
}

inline Tensor from_patches(const Tensor& patches) {
  return patches.view({-1, kGrid, kGrid, kPatchSide, kPatchSide}).transpose(2, 3).reshape({-1, kSide, kSide});
}

inline Tensor captions_of(const Tensor& classes) {
  return at::eye(kClasses).index_select(0, classes);
}

// An example's loss is its mean squared error. All random numbers belong to the example, so the split of the batch changes none.
// A tenth of the captions are dropped, so that the model also learns the flow without one, which guidance needs.
inline rhea::Objective flow_objective(const Images& images, const rhea::RunContext& run) {
  constexpr double kCaptionDropout = 0.1;
  const auto evaluate = [&images, &run](rhea::Model& flux, const rhea::Microbatch& batch) {
    const Tensor indices = example_indices(batch);
    const Tensor clean = to_patches(images.pixels.index_select(0, indices)).to(flux.device(), at::kFloat) / 127.5 - 1;
    const Tensor noise = example_randn(run, batch, "noise", {kPatches, kPatchSize});
    const Tensor time = example_randn(run, batch, "time", {1, 1}).sigmoid();
    const Tensor keeps_caption = at::special_ndtr(example_randn(run, batch, "dropout", {1})).gt(kCaptionDropout);
    const Tensor captions = captions_of(images.classes.index_select(0, indices)).to(flux.device()) * keeps_caption;
    const Tensor velocity = rhea::forward(flux, {clean.lerp(noise, time), time, captions})[0];
    return rhea::ObjectiveSums{.loss = (velocity - (noise - clean)).square().sum() / (kSide * kSide)};
  };
  return {.evaluate = evaluate};
}

// Returns [classes, per_class, 28, 28] pixels from -1 to 1, by Euler steps from noise.
inline Tensor sample(rhea::Model& flux, std::int64_t per_class, double guidance) {
  constexpr int kSteps = 16;
  const at::NoGradGuard no_grad;
  const Tensor captions = captions_of(at::arange(kClasses, at::kLong).repeat_interleave(per_class)).to(flux.device());
  Tensor x = at::empty({captions.size(0), kPatches, kPatchSize});
  rhea::fill_normal({x.data_ptr<float>(), static_cast<std::size_t>(x.numel())}, rhea::stream_key(0, "samples"), 0);
  x = x.to(flux.device());
  for (int step = kSteps; step > 0; --step) {
    const Tensor time = x.new_full({x.size(0), 1, 1}, static_cast<double>(step) / kSteps);
    const Tensor with_caption = rhea::forward(flux, {x, time, captions})[0];
    const Tensor without = rhea::forward(flux, {x, time, at::zeros_like(captions)})[0];
    x = x - without.lerp(with_caption, guidance) / kSteps;
  }
  return from_patches(x).unflatten(0, {kClasses, per_class}).clamp(-1, 1);
}

}  // namespace flow
