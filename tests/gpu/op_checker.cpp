// Preloaded into a program, repeats each ATen op of a GPU on the CPU, and prints the first one whose results differ.
// acceptance.py uses it to name the cause of a failure. It cannot check ops that only CUDA has.
#include <ATen/core/Tensor.h>
#include <ATen/core/dispatch/Dispatcher.h>
#include <ATen/record_function.h>
#include <c10/core/GradMode.h>

#include <algorithm>
#include <atomic>
#include <cstdio>
#include <set>
#include <string>
#include <vector>

namespace op_checker {
namespace {

struct Call : at::ObserverContext {
  std::optional<c10::OperatorHandle> op;
  std::vector<c10::IValue> inputs;  // as the op got them
  std::vector<c10::IValue> on_cpu;  // copies from before it ran
};

std::vector<at::Tensor> tensors_in(const c10::IValue& value) {
  if (value.isTensorList()) {
    return value.toTensorVector();
  }
  if (value.isTensor() && value.toTensor().defined()) {
    return {value.toTensor()};
  }
  return {};
}

bool is_on_gpu(const c10::IValue& value) {
  return std::ranges::any_of(tensors_in(value), &at::Tensor::is_cuda);
}

c10::IValue copy_to_cpu(const c10::IValue& value) {
  if (value.isDevice()) {
    return at::Device(at::kCPU);
  }
  if (value.isTensor() && value.toTensor().defined()) {
    return value.toTensor().detach().to(at::kCPU, value.toTensor().scalar_type(), /*non_blocking=*/false, /*copy=*/true);
  }
  if (!value.isList()) {
    return value;
  }
  c10::impl::GenericList copies(value.toList().elementType());
  for (const c10::IValue& element : value.toListRef()) {
    copies.push_back(copy_to_cpu(element));
  }
  return copies;
}

// The others return random or uninitialized values, views, or copies that arrive later.
bool computes_values(const c10::OperatorHandle& op) {
  static const std::set<std::string> kOthers = {"aten::copy_", "aten::_to_copy", "aten::resize_", "aten::set_"};
  const std::string& name = op.schema().name();
  const auto is_view = [](const c10::Argument& result) {
    return result.alias_info() != nullptr && !result.alias_info()->isWrite();
  };
  return !op.hasTag(at::Tag::nondeterministic_seeded) && name.find("empty") == std::string::npos && !kOthers.contains(name) &&
         std::ranges::none_of(op.schema().returns(), is_view);
}

// Integers are left out, because ties may be broken either way.
bool differs(const at::Tensor& found, const at::Tensor& expected) {
  constexpr double kRounding = 0.05;
  if (!found.is_floating_point() || found.numel() == 0 || found.sizes() != expected.sizes()) {
    return false;
  }
  const auto finite = [](const at::Tensor& x) { return x.detach().cpu().to(at::kDouble).nan_to_num(0, 0, 0); };
  const at::Tensor reference = finite(expected);
  return finite(found).sub(reference).abs().max().item<double>() > kRounding * reference.abs().max().item<double>() + 1e-6;
}

bool any_differs(const c10::IValue& found, const c10::IValue& expected) {
  return !std::ranges::equal(tensors_in(found), tensors_in(expected),
                             [](const at::Tensor& a, const at::Tensor& b) { return !differs(a, b); });
}

// An op without results works in place.
bool differs_on_cpu(const Call& call, const c10::OperatorHandle& op, const std::vector<c10::IValue>& outputs) {
  torch::jit::Stack results = call.on_cpu;
  try {
    op.callBoxed(results);
  } catch (const c10::Error&) {
    return false;
  }
  const std::vector<c10::IValue>& found = results.empty() ? call.inputs : outputs;
  const std::vector<c10::IValue>& expected = results.empty() ? call.on_cpu : results;
  for (std::size_t i = 0; i < std::min(found.size(), expected.size()); ++i) {
    if (any_differs(found[i], expected[i])) {
      return true;
    }
  }
  return false;
}

std::unique_ptr<at::ObserverContext> begin_op(const at::RecordFunction& function) {
  const at::DisableRecordFunctionGuard unobserved;
  const c10::AutoGradMode no_grad(false);
  auto call = std::make_unique<Call>();
  const auto name = function.operator_name();
  const auto op = name ? c10::Dispatcher::singleton().findSchema(*name) : std::nullopt;
  if (op && computes_values(*op) && std::ranges::any_of(function.inputs(), is_on_gpu)) {
    call->op = op;
    for (const c10::IValue& input : function.inputs()) {
      call->inputs.push_back(input);
      call->on_cpu.push_back(copy_to_cpu(input));
    }
  }
  return call;
}

// An op that calls others ends after them, so the first to differ is the cause.
void end_op(const at::RecordFunction& function, at::ObserverContext* context) {
  static std::atomic<bool> has_reported = false;
  const at::DisableRecordFunctionGuard unobserved;
  const c10::AutoGradMode no_grad(false);
  const auto& call = dynamic_cast<const Call&>(*context);
  if (call.op && !has_reported && differs_on_cpu(call, *call.op, function.outputs())) {
    has_reported = true;
    std::fputs(("the first op that differs from the CPU: " + call.op->schema().name() + "\n").c_str(), stderr);
  }
}

[[maybe_unused]] const at::CallbackHandle kCallback = at::addGlobalCallback(
    at::RecordFunctionCallback(begin_op, end_op).needsInputs(true).needsOutputs(true).scopes({at::RecordScope::FUNCTION}));

}  // namespace
}  // namespace op_checker
