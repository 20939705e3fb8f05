// Runs each "cuda" op with its CPU kernel, on views of the device's memory.
#include "tests/mock_cuda/mock_cuda.h"

#include <ATen/Context.h>
#include <ATen/EmptyTensor.h>
#include <ATen/core/dispatch/Dispatcher.h>
#include <ATen/ops/_reshape_alias_native.h>
#include <ATen/ops/as_strided_native.h>
#include <ATen/ops/empty.h>
#include <ATen/ops/unfold_native.h>
#include <ATen/ops/view_native.h>
#include <c10/core/DeviceGuard.h>
#include <torch/library.h>

#include <ATen/TensorOperators.h>
#include <ATen/ops/_softmax_backward_data.h>
#include <algorithm>
#include <cstdlib>
#include <set>
#include <span>
#include <utility>
#include <vector>

namespace mock_cuda {
namespace {

// On a GPU these return a value, or need one for the shape of their result.
bool synchronizes(const std::string& op) {
  static const std::set<std::string> kOps = {
      "aten::_local_scalar_dense", "aten::equal",         "aten::nonzero",  "aten::_unique2",         "aten::unique_dim",
      "aten::unique_consecutive",  "aten::masked_select", "aten::bincount", "aten::repeat_interleave"};
  return kOps.contains(op);
}

// Translates the arguments of one call to the CPU, and its results back.
class HostCall {
 public:
  explicit HostCall(std::string op) : op_(std::move(op)) {}

  c10::IValue to_host(const c10::IValue& value) {
    if (value.isDevice()) {
      gpu_ = value.toDevice();
      return at::Device(at::kCPU);
    }
    return map_tensors(value, [this](const at::Tensor& x) { return view_of(x); });
  }

  c10::IValue to_device(const c10::IValue& value) const {
    return map_tensors(value, [this](const at::Tensor& x) { return result_of(x); });
  }

  // An out= argument may have been resized.
  void update_resized() const {
    for (const auto& [device, host] : views_) {
      if (device.sizes() == host.sizes() && host.const_data_ptr() == host_view(device).const_data_ptr()) {
        continue;
      }
      const at::Tensor copy = upload(host);
      device.unsafeGetTensorImpl()->set_storage_keep_dtype(copy.storage());
      device.unsafeGetTensorImpl()->set_sizes_and_strides(copy.sizes(), copy.strides(), 0);
    }
  }

 private:
  static c10::IValue map_tensors(const c10::IValue& value, const std::function<at::Tensor(const at::Tensor&)>& map) {
    if (value.isTensor()) {
      return value.toTensor().defined() ? map(value.toTensor()) : value;
    }
    if (!value.isList()) {
      return value;
    }
    c10::impl::GenericList list(value.toList().elementType());
    for (const c10::IValue& element : value.toListRef()) {
      list.push_back(map_tensors(element, map));
    }
    return list;
  }

  at::Tensor view_of(const at::Tensor& x) {
    if (x.is_cpu()) {
      TORCH_CHECK(x.dim() == 0, op_, ": expected all tensors to be on the same device, but found cuda and cpu");
      return x;
    }
    TORCH_CHECK(views_.empty() || gpu_ == x.device(), op_, ": expected all tensors on one GPU");
    gpu_ = x.device();
    for (const auto& [device, host] : views_) {
      if (device.is_same(x)) {
        return host;
      }
    }
    return views_.emplace_back(x, host_view(x)).second;
  }

  at::Tensor result_of(const at::Tensor& x) const {
    if (variable_names("MOCK_CUDA_WRONG", op_)) {
      x.mul_(2);
    }
    for (const auto& [device, host] : views_) {
      if (host.is_same(x)) {
        return device;
      }
    }
    return upload(x);
  }

  at::Tensor upload(const at::Tensor& host) const { return upload_as(host, host.options().device(gpu_)); }

  std::string op_;
  at::Device gpu_ = at::kCUDA;
  std::vector<std::pair<at::Tensor, at::Tensor>> views_;
};

bool has_tensor(const c10::IValue& value) {
  return value.isTensor() && value.toTensor().defined();
}

bool has_type(const c10::IValue& value, at::ScalarType dtype) {
  return value.isTensor() && value.toTensor().scalar_type() == dtype;
}

// Most CPUs multiply 16-bit matrices in a scalar loop. This accumulates in fp32 and rounds once, as a GPU does.
void run_cpu_kernel(const c10::OperatorHandle& op, torch::jit::Stack& stack) {
  static const std::set<std::string> kMatmuls = {"aten::mm", "aten::bmm", "aten::addmm"};
  const c10::DispatchKeySet cpu(c10::DispatchKey::CPU);
  const auto arguments = std::span(stack).last(op.schema().arguments().size());
  const at::ScalarType dtype = !arguments.empty() && has_type(arguments.front(), at::kHalf) ? at::kHalf : at::kBFloat16;
  const auto is_narrow_or_scalar = [dtype](const c10::IValue& value) { return has_type(value, dtype) || value.isScalar(); };
  if (!kMatmuls.contains(op.schema().name()) || !std::ranges::all_of(arguments, is_narrow_or_scalar)) {
    op.redispatchBoxed(cpu, &stack);
    return;
  }
  const at::Tensor out = op.schema().is_mutable() ? arguments.back().toTensor() : at::empty({0}, dtype);
  for (c10::IValue& argument : arguments) {
    if (argument.isTensor()) {
      argument = argument.toTensor().to(at::kFloat);
    }
  }
  op.redispatchBoxed(cpu, &stack);
  const at::Tensor product = stack.back().toTensor();
  stack.back() = out.resize_(product.sizes()).copy_(product);
}

void run_on_cpu(const c10::OperatorHandle& op, torch::jit::Stack* stack) {
  const std::string& name = op.schema().name();
  TORCH_CHECK(!variable_names("MOCK_CUDA_MISSING", name), "CUDA error: no kernel image is available for execution on the device");
  if (synchronizes(name)) {
    synchronize(name);
  }
  if (name == "aten::_fused_adamw_") {
    log_event("adamw");
  }
  if (name == "aten::native_layer_norm") {  // the CPU kernel also takes fp32 weights
    const auto arguments = torch::jit::last(*stack, op.schema().arguments().size());
    TORCH_CHECK(!has_tensor(arguments[2]) || arguments[0].toTensor().dtype() == arguments[2].toTensor().dtype(),
                "the weight must have the dtype of the input");
  }
  HostCall call(name);
  for (std::size_t i = stack->size() - op.schema().arguments().size(); i < stack->size(); ++i) {
    (*stack)[i] = call.to_host((*stack)[i]);
  }
  const c10::IValue first = torch::jit::peek(*stack, 0, op.schema().arguments().size());
  run_cpu_kernel(op, *stack);
  if (op.schema().returns().empty() && variable_names("MOCK_CUDA_WRONG", name)) {  // it works in place on a list
    for (const at::Tensor& result : first.toTensorVector()) {
      result.mul_(2);
    }
  }
  call.update_resized();
  for (std::size_t i = stack->size() - op.schema().returns().size(); i < stack->size(); ++i) {
    (*stack)[i] = call.to_device((*stack)[i]);
  }
}

// Only CUDA's kernels have an input in fp16 with a result in fp32.
at::Tensor softmax(const at::Tensor& x, std::int64_t dim, bool half_to_float) {
  const at::Tensor result = host_view(x).softmax(dim, half_to_float ? at::kFloat : x.scalar_type());
  return upload_as(result * wrong_factor("aten::_softmax"), result.options().device(x.device()));
}

at::Tensor softmax_backward(const at::Tensor& grad, const at::Tensor& output, std::int64_t dim, at::ScalarType input_dtype) {
  const at::Tensor result = at::_softmax_backward_data(host_view(grad), host_view(output), dim, output.scalar_type());
  return upload_as(result * wrong_factor("aten::_softmax_backward_data"), grad.options().dtype(input_dtype));
}

at::Tensor empty_contiguous(at::IntArrayRef sizes, std::optional<at::ScalarType> dtype, std::optional<at::Layout> /*layout*/,
                            std::optional<at::Device> gpu, std::optional<bool> /*pin*/, std::optional<at::MemoryFormat> format) {
  at::globalContext().lazyInitDevice(at::kCUDA);
  const c10::OptionalDeviceGuard guard(gpu);
  return at::detail::empty_generic(sizes, device_allocator(), c10::DispatchKeySet(c10::DispatchKey::CUDA),
                                   c10::dtype_or_default(dtype), format);
}

at::Tensor empty_with_strides(at::IntArrayRef sizes, at::IntArrayRef strides, std::optional<at::ScalarType> dtype,
                              std::optional<at::Layout> /*layout*/, std::optional<at::Device> gpu, std::optional<bool> /*pin*/) {
  at::globalContext().lazyInitDevice(at::kCUDA);
  const c10::OptionalDeviceGuard guard(gpu);
  return at::detail::empty_strided_generic(sizes, strides, device_allocator(), c10::DispatchKeySet(c10::DispatchKey::CUDA),
                                           c10::dtype_or_default(dtype));
}

at::Tensor& copy_between(at::Tensor& to, const at::Tensor& from, bool non_blocking) {
  const at::Tensor target = to.is_cuda() ? host_view(to) : to, source = from.is_cuda() ? host_view(from) : from;
  const bool is_async = non_blocking && is_pinned(to.is_cpu() ? to : from);
  if (to.is_cpu() && is_async) {
    target.fill_(at::isFloatingType(target.scalar_type()) ? NAN : 77);
    defer_until_synchronized([data = at::Tensor(target.tensor_data()), values = source.clone()] { data.copy_(values); });
    return to;
  }
  if (to.is_cpu() != from.is_cpu() && !is_async && to.numel() > 0) {
    synchronize(to.is_cpu() ? "copy to the host" : "copy to the device");
  }
  target.copy_(source);
  return to;
}

}  // namespace

TORCH_LIBRARY_IMPL(_, CUDA, library) {
  library.fallback(torch::CppFunction::makeFromBoxedFunction<run_on_cpu>());
}

TORCH_LIBRARY_IMPL(aten, CUDA, library) {
  library.impl("empty.memory_format", empty_contiguous);
  library.impl("empty_strided", empty_with_strides);
  library.impl("copy_", copy_between);
  library.impl("native_layer_norm", torch::CppFunction::makeFromBoxedFunction<run_on_cpu>());
  library.impl("_grouped_mm", torch::CppFunction::makeFromBoxedFunction<run_on_cpu>());
  library.impl("_softmax", softmax);
  library.impl("_softmax_backward_data", softmax_backward);
  library.impl("view", at::native::view);
  library.impl("as_strided", at::native::as_strided_tensorimpl);
  library.impl("_reshape_alias", at::native::_reshape_alias);
  library.impl("unfold", at::native::unfold);
}

}  // namespace mock_cuda
