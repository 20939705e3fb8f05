#include "rhea/ops/device/attention/varlen_batch.h"

#include "rhea/ops/device/capabilities.h"
#include "rhea/ops/device/kernels/decode_attention.h"
#include "rhea/ops/gradient.h"

#include <ATen/ops/cat.h>
#include <ATen/ops/zeros_like.h>

#include <algorithm>
#include <utility>

namespace rhea::ops {
namespace {

// The spans of one kernel call.
struct CallExtent {
  std::int64_t spans = 0;
  AttentionSpan longest = {};
  AttentionSpan total = {};

  [[nodiscard]] CallExtent with(AttentionSpan span) const {
    return {.spans = spans + 1,
            .longest = {.queries = std::max(longest.queries, span.queries), .keys = std::max(longest.keys, span.keys)},
            .total = {.queries = total.queries + span.queries, .keys = total.keys + span.keys}};
  }
};

// Counts gathered keys and values, their copies and gradients for each query head, and the fp32 accumulators of backward.
std::int64_t temporary_bytes(AttentionKernel kernel, const CallExtent& call, const AttentionInputs& inputs, bool has_backward) {
  constexpr std::int64_t kTile = 128;
  const std::int64_t width = inputs.query.size(1) * inputs.query.size(2);
  const std::int64_t repeated = 2 * call.total.keys * width * inputs.key.element_size();
  const std::int64_t gathered = repeated / inputs.query.size(1) * inputs.key.size(1);
  if (!has_backward) {
    return kernel == efficient_kernel && call.longest.queries > 1 ? gathered + repeated : gathered;
  }
  if (kernel == flash_kernel) {
    return gathered + repeated + 4 * width * (call.total.queries + kTile * call.spans);
  }
  return gathered + 2 * repeated + 4 * width * call.spans * (call.longest.queries + kTile);
}

// Returns the number of spans of each call.
std::vector<std::size_t> split_spans(std::span<const AttentionSpan> spans, AttentionKernel kernel, const AttentionInputs& inputs,
                                     bool has_backward) {
  constexpr std::int64_t kMaxGridRows = 65535;
  const std::int64_t most_spans = kernel == chunked_kernel ? 1 : kMaxGridRows;
  const std::int64_t budget = attention_workspace_bytes(inputs.query.numel());
  std::vector<std::size_t> counts;
  CallExtent call;
  for (const AttentionSpan& span : spans) {
    if (counts.empty() || call.spans == most_spans || temporary_bytes(kernel, call.with(span), inputs, has_backward) > budget) {
      counts.push_back(0);
      call = {};
    }
    call = call.with(span);
    ++counts.back();
  }
  return counts;
}

at::Tensor as_tokens(const at::Tensor& x) {
  return x.detach().flatten(0, -3).contiguous();
}

at::Tensor joined(const std::vector<at::Tensor>& parts) {
  return parts.size() == 1 ? parts.front() : at::cat(parts);
}

// One forward pass, and what its backward pass needs.
class VarlenPass {
 public:
  using Call = VarlenBatch::Call;

  VarlenPass(AttentionKernel kernel, AttentionInputs inputs, at::Tensor key_rows, std::vector<Call> calls,
             const AttentionOptions& options)
      : inputs_(std::move(inputs)), key_rows_(std::move(key_rows)), calls_(std::move(calls)) {
    std::vector<at::Tensor> outputs;
    for (const Call& call : calls_) {
      AttentionPass pass = kernel(inputs_of(call), call.offsets, options);
      outputs.push_back(std::move(pass.output));
      backwards_.push_back(std::move(pass.backward));
    }
    output_ = joined(outputs).contiguous();
  }

  [[nodiscard]] const at::Tensor& output() const { return output_; }

  [[nodiscard]] AttentionInputs backward(const at::Tensor& grad) const {
    std::vector<at::Tensor> queries;
    std::vector<at::Tensor> keys;
    std::vector<at::Tensor> values;
    at::Tensor sinks;
    for (std::size_t i = 0; i < calls_.size(); ++i) {
      const Call& call = calls_[i];
      const AttentionInputs grads = backwards_[i](inputs_of(call), queries_of(call, output_), queries_of(call, grad));
      queries.push_back(grads.query);
      collect(keys, call, grads.key);
      collect(values, call, grads.value);
      sinks = sinks.defined() ? sinks.add(grads.sinks) : grads.sinks;
    }
    const at::ScalarType dtype = grad.scalar_type();
    return {.query = joined(queries), .key = joined(keys).to(dtype), .value = joined(values).to(dtype), .sinks = sinks};
  }

 private:
  static at::Tensor queries_of(const Call& call, const at::Tensor& x) {
    return x.narrow(0, call.first.queries, call.offsets.total.queries);
  }
  static at::Tensor keys_of(const Call& call, const at::Tensor& x) {
    return x.narrow(0, call.first.keys, call.offsets.total.keys);
  }

  [[nodiscard]] AttentionInputs inputs_of(const Call& call) const {
    const auto gather = [&](const at::Tensor& x) {
      return key_rows_.defined() ? x.index_select(0, keys_of(call, key_rows_)) : keys_of(call, x);
    };
    return {.query = queries_of(call, inputs_.query),
            .key = gather(inputs_.key),
            .value = gather(inputs_.value),
            .sinks = inputs_.sinks};
  }

  // The gradients of a key that several spans see are summed in fp32.
  void collect(std::vector<at::Tensor>& parts, const Call& call, const at::Tensor& grad) const {
    if (!key_rows_.defined()) {
      parts.push_back(grad);
      return;
    }
    if (parts.empty()) {
      parts.push_back(at::zeros_like(inputs_.key, at::kFloat));
    }
    parts.front().index_add_(0, keys_of(call, key_rows_), grad.to(at::kFloat));
  }

  AttentionInputs inputs_;
  at::Tensor key_rows_;
  std::vector<Call> calls_;
  std::vector<AttentionPass::Backward> backwards_;
  at::Tensor output_;
};

}  // namespace

std::int64_t attention_workspace_bytes(std::int64_t query_elements) {
  return std::max(std::int64_t{256} << 20, 16 * query_elements);
}

VarlenBatch::VarlenBatch(std::vector<AttentionSpan> spans, at::Tensor key_rows)
    : spans_(std::move(spans)), key_rows_(std::move(key_rows)) {
  for (const AttentionSpan& span : spans_) {
    most_keys_ = std::max(most_keys_, span.keys);
  }
}

AttentionKernel VarlenBatch::kernel_for(const at::Tensor& query, std::int64_t window) const {
  if (has_flash_attention(query.device(), query.scalar_type(), query.size(-1))) {
    return flash_kernel;
  }
  const bool sees_all_keys = window == 0 || window >= most_keys_;
  if (sees_all_keys && has_efficient_attention(query.device(), query.scalar_type(), query.size(-1))) {
    return efficient_kernel;
  }
  return chunked_kernel;
}

bool VarlenBatch::has_fused_kernel(const at::Tensor& query, std::int64_t window) const {
  return kernel_for(query, window) != chunked_kernel;
}

const std::vector<VarlenBatch::Call>& VarlenBatch::calls_for(AttentionKernel kernel, const AttentionInputs& inputs,
                                                             bool has_backward) {
  std::vector<std::size_t> counts = split_spans(spans_, kernel, inputs, has_backward);
  if (const auto known = calls_.find(counts); known != calls_.end()) {
    return known->second;
  }
  std::vector<Call> calls;
  std::span<const AttentionSpan> rest = spans_;
  AttentionSpan first;
  for (const std::size_t count : counts) {
    calls.push_back({.first = first, .offsets = SpanOffsets(rest.first(count), inputs.query.device())});
    first.queries += calls.back().offsets.total.queries;
    first.keys += calls.back().offsets.total.keys;
    rest = rest.subspan(count);
  }
  return calls_[std::move(counts)] = std::move(calls);
}

struct VarlenBatch::DecodeSplit {
  std::int64_t queries;
  std::int64_t most_keys;  // of a span
  DecodeBatch decoding;
  VarlenBatch rest;
};

std::shared_ptr<VarlenBatch::DecodeSplit> VarlenBatch::split_off_decoding(const AttentionInputs& inputs) const {
  // Copying a shorter cache costs little beside the weights, and it has too few parts to fill a GPU.
  constexpr std::int64_t kLeastLongestKeys = 256;
  constexpr std::int64_t kLeastTotalKeys = 2048;
  std::int64_t budget = attention_workspace_bytes(inputs.query.numel());
  CallExtent extent;
  for (const AttentionSpan& span : spans_) {
    budget -= DecodeBatch::temporary_bytes(span.keys, inputs.query);
    if (span.queries != 1 || budget < 0) {
      break;
    }
    extent = extent.with(span);
  }
  if (extent.longest.keys < kLeastLongestKeys || extent.total.keys < kLeastTotalKeys) {
    return nullptr;
  }
  return std::make_shared<DecodeSplit>(DecodeSplit{
      .queries = extent.spans,
      .most_keys = extent.longest.keys,
      .decoding = DecodeBatch(std::span(spans_).first(extent.spans), key_rows_),
      .rest = VarlenBatch(std::vector(spans_.begin() + extent.spans, spans_.end()), key_rows_.slice(0, extent.total.keys))});
}

at::Tensor VarlenBatch::attend_decoding_in_place(const AttentionInputs& inputs, std::int64_t window) {
  if (!decode_split_) {
    decode_split_ = split_off_decoding(inputs);
  }
  DecodeSplit* const split = decode_split_->get();
  if (split == nullptr || (window > 0 && window < split->most_keys) || !DecodeBatch::supports(inputs)) {
    return {};
  }
  std::vector outputs = {split->decoding.attend(inputs)};
  if (!split->rest.spans_.empty()) {
    outputs.push_back(split->rest.attend(inputs.query.slice(0, split->queries), inputs.key, inputs.value, window, inputs.sinks));
  }
  return joined(outputs);
}

at::Tensor VarlenBatch::attend(const at::Tensor& query, const at::Tensor& key, const at::Tensor& value, std::int64_t window,
                               const at::Tensor& sinks) {
  if (query.numel() == 0) {
    return query;
  }
  const AttentionKernel kernel = kernel_for(query, window);
  const AttentionInputs inputs{.query = as_tokens(query),
                               .key = as_tokens(key),
                               .value = as_tokens(value),
                               .sinks = sinks.defined() ? sinks.detach().contiguous() : sinks};
  const AttentionOptions options{.window = window < most_keys_ ? window : 0,
                                 .has_backward = needs_gradient({query, key, value, sinks})};
  if (key_rows_.defined() && !options.has_backward) {
    if (const at::Tensor output = attend_decoding_in_place(inputs, window); output.defined()) {
      return output.view(query.sizes());
    }
  }
  const VarlenPass pass(kernel, inputs, key_rows_, calls_for(kernel, inputs, options.has_backward), options);
  auto backward = [pass, key_shape = key.sizes().vec()](at::TensorList grad) {
    const AttentionInputs grads = pass.backward(as_tokens(grad[0]));
    return std::vector{grads.query.reshape(grad[0].sizes()), grads.key.reshape(key_shape), grads.value.reshape(key_shape),
                       grads.sinks};
  };
  return with_gradient("varlen_attention", {query, key, value, sinks}, {pass.output().view(query.sizes())},
                       std::move(backward))[0];
}

}  // namespace rhea::ops
