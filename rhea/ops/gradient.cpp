#include "rhea/ops/gradient.h"

#include "rhea/core/error.h"
#include "rhea/core/work_meter.h"
#include "rhea/ops/random/generator.h"
#include "rhea/ops/training_kernels.h"

#include <ATen/core/LegacyTypeDispatch.h>
#include <ATen/ops/alias.h>
#include <ATen/ops/empty.h>
#include <c10/util/ScopeExit.h>
#include <torch/csrc/autograd/function.h>
#include <torch/csrc/autograd/functions/utils.h>
#include <torch/csrc/autograd/graph_task.h>
#include <torch/csrc/autograd/variable.h>

#include <algorithm>

namespace rhea::ops {
namespace {

// Counts this thread's TrainingKernels. Per thread, like the grad mode that it qualifies.
thread_local int training_depth = 0;  // NOLINT(cppcoreguidelines-avoid-non-const-global-variables)

using torch::autograd::variable_list;

constexpr const char* kEscapeAdvice =
    "A tensor that passes between layers beside the hidden states needs activation_checkpoint.mode=none";

void reject_escaped_tensor() {
  fail("activation checkpointing cannot return the gradient of a tensor that has left its layer. {}", kEscapeAdvice);
}

class CustomNode : public torch::autograd::Node {
 public:
  CustomNode(const char* name, Backward backward) : name_(name), backward_(std::move(backward)) {}

  std::string name() const override { return name_; }

  void release_variables() override { backward_ = nullptr; }

 protected:
  variable_list apply(variable_list&& grad_outputs) override {
    if (!backward_) {
      fail("{}: backward was called a second time, but the tensors saved for it are already freed. {}", name_, kEscapeAdvice);
    }
    if (at::GradMode::is_enabled()) {
      fail("{} has no second derivative, so a loss cannot use create_graph=true. Use finite differences", name_);
    }
    if (std::none_of(grad_outputs.begin(), grad_outputs.end(), [](const at::Tensor& grad) { return grad.defined(); })) {
      return variable_list(num_outputs());
    }
    const WorkRecording recording(meter_);
    const FlopCounting counting(flop_counter_);
    variable_list grad_inputs = backward_(grad_outputs);
    TORCH_INTERNAL_ASSERT(grad_inputs.size() == num_outputs(), name_, " returned ", grad_inputs.size(), " gradients");
    return grad_inputs;
  }

 private:
  std::string name_;
  Backward backward_;
  WorkMeter* meter_ = WorkMeter::current();  // backward may run on another thread
  std::shared_ptr<FlopCounter> flop_counter_ = FlopCounting::current();
};

// Graph nodes are shared_ptr up to libtorch 2.12 and intrusive_ptr since.
using NodePointer = decltype(torch::autograd::Edge::function);

template <class Pointer = NodePointer>
Pointer make_node(const char* name, Backward backward) {
  if constexpr (std::is_same_v<Pointer, std::shared_ptr<torch::autograd::Node>>) {
    return std::make_shared<CustomNode>(name, std::move(backward));
  } else {
    return c10::make_intrusive<CustomNode>(name, std::move(backward));
  }
}

// The same memory as a tensor that autograd knows nothing of: an output may be a view, or even an input itself, and history
// set on those would be tangled with their own.
at::Tensor without_history(const at::Tensor& tensor) {
  const at::AutoDispatchBelowADInplaceOrView below_autograd;
  return at::alias(tensor);
}

}  // namespace

bool needs_gradient(at::TensorList inputs) {
  return at::GradMode::is_enabled() &&
         std::any_of(inputs.begin(), inputs.end(), [](const at::Tensor& x) { return x.defined() && x.requires_grad(); });
}

std::vector<at::Tensor> with_gradient(const char* name, at::TensorList inputs, std::vector<at::Tensor> outputs,
                                      Backward backward) {
  if (!needs_gradient(inputs)) {
    return outputs;
  }
  const NodePointer node = make_node(name, std::move(backward));
  node->next_edges().reserve(inputs.size());
  for (const at::Tensor& input : inputs) {
    node->add_next_edge(input.defined() ? torch::autograd::impl::gradient_edge(input) : torch::autograd::Edge());
  }
  for (at::Tensor& output : outputs) {
    output = without_history(output);
    torch::autograd::set_history(output, node);
  }
  return outputs;
}

at::Tensor when_backward(const at::Tensor& x, std::function<void()> f) {
  auto backward = [f = std::move(f)](at::TensorList grad) {
    f();
    return std::vector<at::Tensor>{grad[0]};
  };
  return with_gradient("when_backward", {x}, {x.detach()}, std::move(backward))[0];
}

Recomputable recomputable(const char* name, at::TensorList inputs, const std::function<at::Tensor()>& forward,
                          Backward backward) {
  if (!needs_gradient(inputs)) {
    return forward();
  }
  // The q, k and v projections share one recomputation, which is freed after the last of their backward passes.
  auto recompute = [forward, result = std::make_shared<at::Tensor>()] {
    if (!result->defined()) {
      *result = forward();
    }
    return *result;
  };
  return {with_gradient(name, inputs, {forward()}, std::move(backward))[0], std::move(recompute)};
}

TrainingKernels::TrainingKernels() {
  ++training_depth;
}

TrainingKernels::~TrainingKernels() {
  --training_depth;
}

bool is_inference() {
  return !at::GradMode::is_enabled() && training_depth == 0;
}

at::Tensor checkpoint(std::function<at::Tensor(const at::Tensor&)> f, const at::Tensor& x) {
  if (!at::GradMode::is_enabled()) {
    return f(x);
  }
  const bool wants_x = x.requires_grad();
  const at::Tensor saved = x.detach();
  const GeneratorStates generators(x.device());
  at::Tensor y;
  {
    // This pass records a graph, which is dropped with y. It shows whether f trains anything, and whether a tensor has escaped.
    const TrainingKernels recomputed_later;
    y = f(when_backward(saved.detach().set_requires_grad(wants_x), reject_escaped_tensor));
  }
  if (!wants_x && !y.requires_grad()) {
    return y;
  }
  const at::Tensor input = wants_x ? x : at::empty({0}, x.options()).set_requires_grad(true);
  auto backward = [f = std::move(f), saved, wants_x, generators](at::TensorList grad) -> std::vector<at::Tensor> {
    if (const auto* wanted = torch::autograd::get_current_graph_task_exec_info(); wanted != nullptr && !wanted->empty()) {
      fail("autograd::grad() needs activation_checkpoint.mode=none: recomputation would add to the parameters' gradients");
    }
    const at::AutoGradMode with_grad(true);
    const at::Tensor again = saved.detach().set_requires_grad(wants_x);
    const auto recompute = [&] {
      const Recomputation uncounted;
      const auto resume = c10::make_scope_exit([now = GeneratorStates(saved.device())] { now.restore(); });
      generators.restore();
      return f(again);
    };
    recompute().backward(grad[0]);
    return {again.grad()};
  };
  return with_gradient("checkpoint", {input}, {y.detach()}, std::move(backward))[0];
}

}  // namespace rhea::ops
