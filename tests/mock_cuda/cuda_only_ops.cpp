// Ops that libtorch has only for CUDA. They check the preconditions of the real kernels.
#include "tests/mock_cuda/mock_cuda.h"

#include <ATen/TensorOperators.h>
#include <ATen/core/dispatch/Dispatcher.h>
#include <ATen/ops/_scaled_dot_product_flash_attention_for_cpu.h>
#include <ATen/ops/_scaled_dot_product_flash_attention_for_cpu_backward.h>
#include <ATen/ops/empty.h>
#include <ATen/ops/full.h>
#include <ATen/ops/ones.h>
#include <torch/library.h>

#include <cmath>

namespace mock_cuda {
namespace {

bool is_ampere() {
  return setting("MOCK_CUDA_CAPABILITY", 90) >= 80;
}

at::Tensor upload_as(const at::Tensor& host, const at::TensorOptions& options) {
  at::Tensor device = at::empty(host.sizes(), options);
  host_view(device).copy_(host);
  return device;
}

at::Tensor mm_with_dtype(const at::Tensor& a, const at::Tensor& b, at::ScalarType dtype) {
  TORCH_CHECK(a.dtype() == b.dtype() && dtype == at::kFloat, "mm: unexpected dtypes");
  TORCH_CHECK(is_ampere() || a.scalar_type() != at::kBFloat16, "bf16 into fp32 needs compute capability 8.0");
  return upload_as(host_view(a).to(dtype).mm(host_view(b).to(dtype)), a.options().dtype(dtype));
}

// The arguments of a variable-length FlashAttention op, by their names in its schema.
class FlashCall {
 public:
  FlashCall(const c10::OperatorHandle& op, torch::jit::Stack& stack)
      : schema_(op.schema()), arguments_(torch::jit::pop(stack, schema_.arguments().size())) {
    const at::Tensor query = get("query").toTensor();
    TORCH_CHECK(is_ampere(), "FlashAttention only supports Ampere GPUs or newer");
    TORCH_CHECK(at::isReducedFloatingType(query.scalar_type()), "FlashAttention only supports fp16 and bf16");
    TORCH_CHECK(query.dim() == 3 && query.size(2) % 8 == 0 && query.size(2) <= 256, "unsupported shape ", query.sizes());
    TORCH_CHECK(get("dropout_p").toDouble() == 0 && get("scale").isNone() && get("max_q").toInt() == get("max_k").toInt());
  }

  const c10::IValue& get(const char* name) const { return arguments_.at(schema_.argumentIndexWithName(name).value()); }

  // [tokens, heads or kv_heads, head_dim] -> [1, heads, tokens, head_dim] in fp32, and back.
  at::Tensor load(const char* name) const {
    const at::Tensor x = host_view(get(name).toTensor());
    TORCH_CHECK(x.stride(2) == 1 && x.dtype() == get("query").toTensor().dtype(), name, ": wrong layout or dtype");
    const std::int64_t group = get("query").toTensor().size(1) / x.size(1);
    return x.to(at::kFloat).repeat_interleave(group, 1).transpose(0, 1).unsqueeze(0).contiguous();
  }
  at::Tensor store(const at::Tensor& x, const char* like) const {
    const at::Tensor model = get(like).toTensor();
    return upload_as(x[0].transpose(0, 1).unflatten(1, {model.size(1), -1}).sum(2), model.options());
  }

  at::Tensor mask() const {
    const at::Tensor offsets = host_view(get("cum_seq_q").toTensor());
    const std::int64_t tokens = get("query").toTensor().size(0);
    TORCH_CHECK(offsets.scalar_type() == at::kInt && offsets.equal(host_view(get("cum_seq_k").toTensor())));
    TORCH_CHECK(offsets[0].item<int>() == 0 && offsets[-1].item<int>() == tokens, "cu_seqlens does not cover the tokens");
    const std::int64_t left = get("window_size_left").toOptional<std::int64_t>().value_or(-1);
    const std::int64_t right = get("is_causal").toBool() ? 0 : get("window_size_right").toOptional<std::int64_t>().value_or(-1);
    at::Tensor mask = at::full({tokens, tokens}, -INFINITY, at::kFloat);
    for (std::int64_t i = 0; i + 1 < offsets.numel(); ++i) {
      const std::int64_t first = offsets[i].item<int>(), length = offsets[i + 1].item<int>() - first;
      TORCH_CHECK(length <= get("max_q").toInt(), "a sequence is longer than max_q");
      const at::Tensor seen =
          at::ones({length, length}, at::kBool).tril(right < 0 ? length : right).triu(left < 0 ? -length : -left);
      mask.narrow(0, first, length).narrow(1, first, length).masked_fill_(seen, 0);
    }
    return mask;
  }

 private:
  const c10::FunctionSchema& schema_;
  std::vector<c10::IValue> arguments_;
};

void flash_forward(const c10::OperatorHandle& op, torch::jit::Stack* stack) {
  const FlashCall call(op, *stack);
  log_event("flash");
  const auto [output, log_sum_exp] = at::_scaled_dot_product_flash_attention_for_cpu(call.load("query"), call.load("key"),
                                                                                     call.load("value"), 0, false, call.mask());
  const at::TensorOptions options = call.get("query").toTensor().options();
  torch::jit::push(*stack, call.store(output, "query"), upload_as(log_sum_exp[0], options.dtype(at::kFloat)),
                   at::empty({2}, options.dtype(at::kUInt64)), at::empty({}, options.dtype(at::kUInt64)),
                   at::empty({0}, options));
}

void flash_backward(const c10::OperatorHandle& op, torch::jit::Stack* stack) {
  const FlashCall call(op, *stack);
  const auto [query, key, value] = at::_scaled_dot_product_flash_attention_for_cpu_backward(
      call.load("grad_out"), call.load("query"), call.load("key"), call.load("value"), call.load("out"),
      host_view(call.get("logsumexp").toTensor()).unsqueeze(0), 0, false, call.mask());
  torch::jit::push(*stack, call.store(query, "query"), call.store(key, "key"), call.store(value, "value"));
}

}  // namespace

TORCH_LIBRARY_IMPL(aten, CUDA, cuda_only) {
  cuda_only.impl("mm.dtype", mm_with_dtype);
  cuda_only.impl("_flash_attention_forward", torch::CppFunction::makeFromBoxedFunction<flash_forward>());
  cuda_only.impl("_flash_attention_backward", torch::CppFunction::makeFromBoxedFunction<flash_backward>());
}

}  // namespace mock_cuda
