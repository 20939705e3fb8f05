// Logs the bytes that each ATen op reads and writes, and the allocator's peak. It also gives small results the values that keep a
// program going, and makes every comparison with the CPU succeed. Rhea itself has no way to skip its self-check.
#include "rhea/ops/device/difference.h"
#include "rhea/ops/device/fusions/jiterator.h"
#include "tests/null_cuda/null_cuda.h"

#include <ATen/core/ivalue.h>
#include <ATen/ops/from_blob.h>
#include <ATen/record_function.h>
#include <c10/core/CachingDeviceAllocator.h>
#include <dlfcn.h>

#include <algorithm>
#include <cstring>
#include <set>
#include <string_view>

namespace null_cuda {
namespace {

// What the count needs of a tensor. Holding the tensor itself would change when its memory is freed.
struct Operand {
  const c10::TensorImpl* identity;
  std::int64_t bytes;  // broadcast elements count once
};
using Operands = std::vector<Operand>;

void add_operand(Operands& operands, const at::Tensor& x) {
  if (!x.defined() || !x.is_cuda() || std::ranges::count(operands, x.unsafeGetTensorImpl(), &Operand::identity) > 0) {
    return;
  }
  std::int64_t bytes = x.element_size();
  for (std::int64_t dim = 0; dim < x.dim(); ++dim) {
    bytes *= x.stride(dim) == 0 ? 1 : x.size(dim);
  }
  operands.push_back({.identity = x.unsafeGetTensorImpl(), .bytes = bytes});
}

Operands operands_of(const c10::SmallVector<at::Tensor>& tensors) {
  Operands operands;
  for (const at::Tensor& tensor : tensors) {
    add_operand(operands, tensor);
  }
  return operands;
}

Operands operands_of(c10::ArrayRef<const c10::IValue> values) {
  Operands operands;
  for (const c10::IValue& value : values) {
    if (value.isTensor()) {
      add_operand(operands, value.toTensor());
    } else if (value.isTensorList()) {
      for (const c10::IValue& element : value.toListRef()) {
        add_operand(operands, element.toTensor());
      }
    }
  }
  return operands;
}

std::int64_t sum_of(const Operands& operands) {
  std::int64_t bytes = 0;
  for (const Operand& operand : operands) {
    bytes += operand.bytes;
  }
  return bytes;
}

std::int64_t bytes_moved(std::string_view op, Operands inputs, const Operands& outputs) {
  static const std::set<std::string_view> kOverwrites = {"copy_", "fill_", "zero_"};
  static const std::set<std::string_view> kGathers = {"embedding", "gather", "index", "index_select", "nll_loss_forward"};
  static const std::set<std::string_view> kScatters = {"_index_put_impl_", "index_add_", "index_copy_", "scatter_",
                                                       "scatter_add_"};
  if (op == "nll_loss_backward") {  // a zero_() of its own clears the result
    return 0;
  }
  if (kGathers.contains(op)) {
    return 2 * sum_of(outputs);
  }
  if (kScatters.contains(op)) {
    return 3 * inputs.back().bytes;
  }
  if (kOverwrites.contains(op) || !op.ends_with('_')) {  // an out= argument is not read
    std::erase_if(inputs, [&](const Operand& x) { return std::ranges::count(outputs, x.identity, &Operand::identity) > 0; });
  } else if (outputs.empty()) {  // in place on lists
    return 2 * sum_of(inputs);
  }
  return sum_of(inputs) + sum_of(outputs);
}

void log_op(std::string_view op, std::int64_t launches, std::int64_t bytes) {
  static std::atomic<std::int64_t> logged_peak = 0;
  log_event("op " + std::string(op) + " " + std::to_string(launches) + " " + std::to_string(bytes));
  const auto gpu = static_cast<c10::DeviceIndex>(this_thread().gpu);
  const std::int64_t peak = c10::getDeviceAllocator(at::kCUDA)->getDeviceStats(gpu).allocated_bytes[0].peak;
  if (logged_peak.exchange(peak) != peak) {
    log_event("allocated " + std::to_string(peak));
  }
}

struct OpCall : at::ObserverContext {
  OpCall* outer = nullptr;
  std::int64_t first_launch = this_thread().launches;
  std::int64_t inner_launches = 0;
  Operands inputs;
  at::Scalar filled = 0;  // into a small result
};

OpCall*& innermost_call() {
  thread_local OpCall* call = nullptr;
  return call;
}

std::string_view name_of(const at::RecordFunction& function) {
  const std::string_view name = function.name();
  return name.substr(name.rfind(':') + 1);
}

// Every token has chosen expert 0.
void spread_over_experts(const at::Tensor& counts) {
  const auto tokens = counts.sum().item<std::int64_t>();
  for (std::int64_t i = 0; i < counts.numel(); ++i) {
    counts.data_ptr<std::int64_t>()[i] = (tokens + i) / counts.numel();
  }
}

// Losses and norms become 0, and fill_() works.
void invent_values(std::string_view op, const OpCall& call, const at::Tensor& result) {
  if (!result.defined() || !result.is_cuda() || !result.is_contiguous() || result.nbytes() > kMostRealBytes) {
    return;
  }
  if (op == "fill_") {
    at::from_blob(result.data_ptr(), {result.numel()}, result.scalar_type()).fill_(call.filled);
  } else if (!op.ends_with('_')) {
    std::memset(result.data_ptr(), 0, result.nbytes());
  }
}

std::unique_ptr<at::ObserverContext> begin_op(const at::RecordFunction& function) {
  auto call = std::make_unique<OpCall>();
  call->outer = std::exchange(innermost_call(), call.get());
  call->inputs = operands_of(function.inputs());
  if (name_of(function) == "fill_" && function.inputs()[1].isScalar()) {
    call->filled = function.inputs()[1].toScalar();
  }
  return call;
}

void end_op(const at::RecordFunction& function, at::ObserverContext* context) {
  const auto& call = *static_cast<OpCall*>(context);
  const std::string_view op = name_of(function);
  const std::int64_t launches = this_thread().launches - call.first_launch;
  innermost_call() = call.outer;
  if (call.outer != nullptr) {
    call.outer->inner_launches += launches;
  }
  const bool has_launched = launches > call.inner_launches;
  if (has_launched) {
    log_op(op, launches - call.inner_launches,
           bytes_moved(op, call.inputs,
                       operands_of(c10::ArrayRef<const c10::IValue>(function.outputs().data(), function.outputs().size()))));
  }
  if (op == "bincount" && !function.outputs().empty()) {
    spread_over_experts(function.outputs().front().toTensor());
  }
  for (const c10::IValue& output : function.outputs()) {
    if (output.isTensor() && (has_launched || op.starts_with("empty"))) {
      invent_values(op, call, output.toTensor());
    }
  }
}

[[maybe_unused]] const at::CallbackHandle kCallback = at::addGlobalCallback(
    at::RecordFunctionCallback(begin_op, end_op).needsInputs(true).needsOutputs(true).scopes({at::RecordScope::FUNCTION}));

std::unique_ptr<at::ObserverContext> log_gloo_call(const at::RecordFunction& function) {
  if (std::string_view(function.name()).starts_with("gloo:")) {
    log_event("gloo " + std::string(name_of(function)));
  }
  return nullptr;
}

[[maybe_unused]] const at::CallbackHandle kGlooCallback =
    at::addGlobalCallback(at::RecordFunctionCallback(log_gloo_call).scopes({at::RecordScope::USER_SCOPE}));

// Returns the definition that a function of this library hides.
template <class Function>
Function* hidden_by(Function* own) {
  Dl_info info{};
  ::dladdr(reinterpret_cast<void*>(own), &info);
  return reinterpret_cast<Function*>(::dlsym(RTLD_NEXT, info.dli_sname));
}

}  // namespace
}  // namespace null_cuda

// The jiterator bypasses the dispatcher.
c10::SmallVector<at::Tensor> at::cuda::CompileAndLaunchKernel(const std::string& source, const std::string& function, int outputs,
                                                              const c10::SmallVector<Tensor>& tensors,
                                                              const c10::SmallVector<Scalar>& scalars,
                                                              bool returns_by_reference) {
  using namespace null_cuda;
  static auto* const real = hidden_by(CompileAndLaunchKernel);
  auto results = real(source, function, outputs, tensors, scalars, returns_by_reference);
  log_op(function, 1, sum_of(operands_of(tensors)) + sum_of(operands_of(results)));
  return results;
}

double rhea::ops::relative_difference(const at::Tensor& found, const at::Tensor& expected) {
  TORCH_CHECK(found.sizes() == expected.sizes(), "expected the shape ", expected.sizes(), ", got ", found.sizes());
  return 0;
}
