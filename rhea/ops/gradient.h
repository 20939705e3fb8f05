// Operations with a hand-written gradient, and what backward recomputes instead of keeping it.
//
// A fused op computes its outputs from detached tensors and then says here how gradients flow back. This stands in for
// torch::autograd::Function, whose header costs 13 s a file.
//
//   at::Tensor square(const at::Tensor& x) {
//     const at::Tensor saved = x.detach();
//     return with_gradient("square", {x}, {saved * saved}, [saved](at::TensorList grad) {
//       return std::vector<at::Tensor>{grad[0] * saved * 2};
//     })[0];
//   }
#pragma once

#include <ATen/core/Tensor.h>

#include <functional>
#include <utility>
#include <vector>

namespace rhea::ops {

// grad_outputs -> grad_inputs, one for each input in their order. An undefined grad_output means zero, and at least one is
// defined; an undefined grad_input means "no gradient". Called once, then dropped with all that it captured (also when backward
// never comes, with the outputs). Capture detached tensors: an output itself would keep the graph alive for ever.
using Backward = std::function<std::vector<at::Tensor>(at::TensorList grad_outputs)>;

// True if gradients are being recorded and one of the inputs wants one: whether to save anything at all.
bool needs_gradient(at::TensorList inputs);

// True if gradients are off and no backward pass will recompute this forward pass, so an op may use a kernel that rounds
// differently from training's.
bool is_inference();

// Connects outputs without history to inputs, and returns them: they now require grad. Without a need for gradients it returns
// them as they are and drops `backward`. Undefined inputs are allowed.
std::vector<at::Tensor> with_gradient(const char* name, at::TensorList inputs, std::vector<at::Tensor> outputs,
                                      Backward backward);

// x itself. Backward calls `f` when the gradient of x is there, before it goes on.
at::Tensor when_backward(const at::Tensor& x, std::function<void()> f);

// The output of a cheap op. A matrix product needs its input again in backward; an input that one pass over memory recomputes,
// bit for bit, is not worth its memory, so it is dropped after forward (selective recomputation).
struct Recomputable {
  at::Tensor tensor;
  std::function<at::Tensor()> recompute;  // returns the same numbers, detached; empty if the tensor itself is to be kept

  // Implicit both ways: models pass tensors and recomputable ones alike.
  Recomputable(at::Tensor x, std::function<at::Tensor()> f = {})  // NOLINT(google-explicit-constructor)
      : tensor(std::move(x)), recompute(std::move(f)) {}
  operator const at::Tensor&() const { return tensor; }  // NOLINT(google-explicit-constructor)
};

// The output of forward(), which computes it from detached tensors, connected to inputs.
Recomputable recomputable(const char* name, at::TensorList inputs, const std::function<at::Tensor()>& forward, Backward backward);

// Activation checkpointing (Chen et al. 2016): f(x), keeping only x. Backward runs f again with gradients recorded and goes back
// through it, so parameters that f uses get their .grad accumulated as usual, with the same bits as without. f must be a pure
// function of x and of tensors that have not changed by then, and hold by value what it needs; calls may be nested. x itself need
// not want a gradient: above frozen embeddings, only what f trains does. Both runs draw the same numbers from libtorch's
// generators.
at::Tensor checkpoint(std::function<at::Tensor(const at::Tensor&)> f, const at::Tensor& x);

}  // namespace rhea::ops
