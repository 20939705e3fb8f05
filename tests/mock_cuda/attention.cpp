// Variable-length FlashAttention and memory-efficient attention, through a dense mask.
#include "tests/mock_cuda/mock_cuda.h"

#include <ATen/TensorOperators.h>
#include <ATen/core/dispatch/Dispatcher.h>
#include <ATen/ops/_scaled_dot_product_flash_attention_for_cpu.h>
#include <ATen/ops/_scaled_dot_product_flash_attention_for_cpu_backward.h>
#include <ATen/ops/arange.h>
#include <ATen/ops/empty.h>
#include <ATen/ops/full.h>
#include <ATen/ops/ones.h>
#include <ATen/ops/repeat_interleave.h>
#include <ATen/ops/tensor.h>
#include <torch/library.h>

#include <cmath>

namespace mock_cuda {
namespace {

using Indices = c10::List<std::optional<at::Tensor>>;

// Each span's last query stands at its last key, and sees `left` keys before that and `right` after it; -1: all.
struct Spans {
  at::Tensor query_offsets, key_offsets;
  std::int64_t max_queries, max_keys;
  std::int64_t left, right;
};

// The arguments of an attention op, by their names in its schema.
class AttentionCall {
 public:
  AttentionCall(const c10::OperatorHandle& op, torch::jit::Stack& stack)
      : schema_(op.schema()), arguments_(torch::jit::pop(stack, schema_.arguments().size())) {
    TORCH_CHECK(get("dropout_p").toDouble() == 0 && get("scale").isNone());
  }

  const c10::IValue& get(const char* name) const { return arguments_.at(schema_.argumentIndexWithName(name).value()); }
  at::Tensor tensor(const char* name) const { return get(name).toTensor(); }

  // Returns the output, and the log-sum-exp [heads, queries] on the host.
  std::pair<at::Tensor, at::Tensor> forward(const Spans& spans) const {
    const auto [output, log_sum_exp] =
        at::_scaled_dot_product_flash_attention_for_cpu(load("query"), load("key"), load("value"), 0, false, mask(spans));
    return {store(output, "query"), log_sum_exp[0]};
  }

  // The memory-efficient kernel's log-sum-exp is [spans, heads, the most queries of a span, padded]. Returns the places of its
  // queries in the first and the last dimension.
  std::pair<at::Tensor, at::Tensor> padded_places(const Spans& spans) const {
    const at::Tensor offsets = at::tensor(read_offsets(spans.query_offsets, "query"), at::kLong);
    const at::Tensor span = at::repeat_interleave(offsets.diff());
    return {span, at::arange(span.size(0), at::kLong) - offsets.index_select(0, span)};
  }

  void push_gradients(const Spans& spans, const char* grad, const at::Tensor& log_sum_exp, torch::jit::Stack& stack) const {
    const auto [query, key, value] = at::_scaled_dot_product_flash_attention_for_cpu_backward(
        load(grad), load("query"), load("key"), load("value"), load("out"), log_sum_exp.unsqueeze(0), 0, false, mask(spans));
    torch::jit::push(stack, store(query, "query"), store(key, "key"), store(value, "value"));
  }

 private:
  // [..., tokens, heads or kv_heads, head_dim] -> [1, heads, tokens, head_dim] in fp32, and back.
  at::Tensor load(const char* name) const {
    const at::Tensor x = host_view(tensor(name)).flatten(0, -3);
    TORCH_CHECK(x.stride(2) == 1 && x.dtype() == tensor("query").dtype(), name, ": wrong layout or dtype");
    const std::int64_t group = tensor("query").size(-2) / x.size(1);
    return x.to(at::kFloat).repeat_interleave(group, 1).transpose(0, 1).unsqueeze(0).contiguous();
  }
  at::Tensor store(const at::Tensor& x, const char* like) const {
    const at::Tensor model = tensor(like);
    const at::Tensor result = x[0].transpose(0, 1).unflatten(1, {model.size(-2), -1}).sum(2).reshape(model.sizes());
    return upload_as(result * wrong_factor(schema_.name()), model.options());
  }

  std::vector<int> read_offsets(const at::Tensor& device, const char* of) const {
    TORCH_CHECK(device.scalar_type() == at::kInt && device.is_contiguous(), "cu_seqlens must be contiguous int32");
    const at::Tensor host = host_view(device);
    std::vector<int> offsets(host.const_data_ptr<int>(), host.const_data_ptr<int>() + host.numel());
    TORCH_CHECK(offsets.front() == 0 && offsets.back() == tensor(of).size(-3), "cu_seqlens does not cover the ", of);
    return offsets;
  }

  at::Tensor mask(const Spans& spans) const {
    const std::vector<int> rows = read_offsets(spans.query_offsets, "query");
    const std::vector<int> columns = read_offsets(spans.key_offsets, "key");
    TORCH_CHECK(rows.size() == columns.size(), "cu_seqlens of different lengths");
    at::Tensor mask = at::full({rows.back(), columns.back()}, -INFINITY, at::kFloat);
    for (std::size_t i = 0; i + 1 < rows.size(); ++i) {
      const std::int64_t queries = rows[i + 1] - rows[i];
      const std::int64_t keys = columns[i + 1] - columns[i];
      TORCH_CHECK(queries <= spans.max_queries && keys <= spans.max_keys, "a sequence is longer than its maximum");
      const at::Tensor seen = at::ones({queries, keys}, at::kBool)
                                  .tril(spans.right < 0 ? keys : keys - queries + spans.right)
                                  .triu(spans.left < 0 ? -queries : keys - queries - spans.left);
      mask.narrow(0, rows[i], queries).narrow(1, columns[i], keys).masked_fill_(seen, 0);
    }
    return mask;
  }

  const c10::FunctionSchema& schema_;
  std::vector<c10::IValue> arguments_;
};

Spans flash_spans(const AttentionCall& call) {
  const at::Tensor query = call.tensor("query");
  TORCH_CHECK(is_ampere(), "FlashAttention only supports Ampere GPUs or newer");
  TORCH_CHECK(at::isReducedFloatingType(query.scalar_type()), "FlashAttention only supports fp16 and bf16");
  TORCH_CHECK(query.dim() == 3 && query.size(2) % 8 == 0 && query.size(2) <= 256, "unsupported shape ", query.sizes());
  const auto window = [&](const char* side) { return call.get(side).toOptional<std::int64_t>().value_or(-1); };
  return {.query_offsets = call.tensor("cum_seq_q"),
          .key_offsets = call.tensor("cum_seq_k"),
          .max_queries = call.get("max_q").toInt(),
          .max_keys = call.get("max_k").toInt(),
          .left = window("window_size_left"),
          .right = call.get("is_causal").toBool() ? 0 : window("window_size_right")};
}

void flash_forward(const c10::OperatorHandle& op, torch::jit::Stack* stack) {
  const AttentionCall call(op, *stack);
  const auto [output, log_sum_exp] = call.forward(flash_spans(call));
  log_event("flash");
  const at::TensorOptions options = output.options();
  torch::jit::push(*stack, output, upload_as(log_sum_exp, options.dtype(at::kFloat)), at::empty({2}, options.dtype(at::kUInt64)),
                   at::empty({}, options.dtype(at::kUInt64)), at::empty({0}, options));
}

void flash_backward(const c10::OperatorHandle& op, torch::jit::Stack* stack) {
  const AttentionCall call(op, *stack);
  TORCH_CHECK(call.get("max_q").toInt() > 1, "the decoding path leaves its log-sum-exp in another layout");
  call.push_gradients(flash_spans(call), "grad_out", host_view(call.tensor("logsumexp")), *stack);
}

Spans efficient_spans(const AttentionCall& call) {
  const at::Tensor query = call.tensor("query");
  const std::int64_t mask_type = call.get("custom_mask_type").toInt();
  TORCH_CHECK(is_ampere() || query.scalar_type() != at::kBFloat16, "no kernel found to launch");
  TORCH_CHECK(query.dim() == 4 && query.size(0) == 1, "cu_seqlens needs a batch of 1");
  TORCH_CHECK(query.size(2) == call.tensor("key").size(2), "queries and keys must have the same number of heads");
  TORCH_CHECK(mask_type != 1 && call.get("window_size").isNone() && call.get("bias").isNone(), "not in the mock");
  return {.query_offsets = call.tensor("cu_seqlens_q"),
          .key_offsets = call.tensor("cu_seqlens_k"),
          .max_queries = call.get("max_seqlen_q").toInt(),
          .max_keys = call.get("max_seqlen_k").toInt(),
          .left = -1,
          .right = mask_type == 0 ? -1 : 0};
}

void efficient_forward(const c10::OperatorHandle& op, torch::jit::Stack* stack) {
  const AttentionCall call(op, *stack);
  const Spans spans = efficient_spans(call);
  const auto [output, log_sum_exp] = call.forward(spans);
  log_event("efficient");
  const at::TensorOptions floats = output.options().dtype(at::kFloat);
  const auto [span, query] = call.padded_places(spans);
  const std::int64_t width = (spans.max_queries + 31) / 32 * 32;
  const at::Tensor padded = at::full({spans.query_offsets.size(0) - 1, width, log_sum_exp.size(0)}, NAN, at::kFloat)
                                .index_put_(Indices({span, query}), log_sum_exp.t());
  const at::Tensor kept =
      call.get("compute_log_sumexp").toBool() ? upload_as(padded.mT().contiguous(), floats) : at::empty({0}, floats);
  torch::jit::push(*stack, output, kept, at::empty({}, at::kLong), at::empty({}, at::kLong), spans.max_queries, spans.max_keys);
}

void efficient_backward(const c10::OperatorHandle& op, torch::jit::Stack* stack) {
  const AttentionCall call(op, *stack);
  TORCH_CHECK(call.tensor("logsumexp").numel() > 0, "the forward pass kept no log-sum-exp");
  const Spans spans = efficient_spans(call);
  const auto [span, query] = call.padded_places(spans);
  call.push_gradients(spans, "grad_out_", host_view(call.tensor("logsumexp")).mT().index(Indices({span, query})).t(), *stack);
  torch::jit::push(*stack, at::Tensor());  // of the bias
}

}  // namespace

TORCH_LIBRARY_IMPL(aten, CUDA, attention) {
  attention.impl("_flash_attention_forward", torch::CppFunction::makeFromBoxedFunction<flash_forward>());
  attention.impl("_flash_attention_backward", torch::CppFunction::makeFromBoxedFunction<flash_backward>());
  attention.impl("_efficient_attention_forward", torch::CppFunction::makeFromBoxedFunction<efficient_forward>());
  attention.impl("_efficient_attention_backward", torch::CppFunction::makeFromBoxedFunction<efficient_backward>());
}

}  // namespace mock_cuda
