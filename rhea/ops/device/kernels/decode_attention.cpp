#include "rhea/ops/device/kernels/decode_attention.h"

#include "rhea/ops/attention.h"
#include "rhea/ops/device/fusions/fusion.h"
#include "rhea/ops/device/host_copy.h"
#include "rhea/ops/device/kernels/arguments.h"
#include "rhea/ops/device/kernels/launch.h"

#include <ATen/ops/arange.h>
#include <ATen/ops/cat.h>
#include <ATen/ops/empty.h>
#include <ATen/ops/tensor.h>

#include <algorithm>
#include <cmath>
#include <numbers>
#include <utility>

namespace rhea::ops {
namespace {

constexpr const char* kDecodeSource =
#include "fusion_text/decode.inc"
    ;

int decode_heads_per_thread(std::int64_t group) {
  int heads = kernels::kMostHeadsPerThread;
  while (group % heads != 0) {
    --heads;
  }
  return heads;
}

at::Tensor decode_example(const at::TensorOptions& options, bool is_fused) {
  constexpr std::int64_t kSlots = 311;
  const std::vector<AttentionSpan> spans = {{.queries = 1, .keys = 300}, {.queries = 1, .keys = 128}, {.queries = 1, .keys = 13}};
  const at::Tensor key_rows = at::arange(300 + 128 + 13, at::kLong).mul_(7).remainder_(kSlots).to(options.device());
  const AttentionInputs inputs{.query = check_values("query", {3, 16, 32}).mul_(3).to(options),
                               .key = check_values("key", {kSlots, 2, 32}).to(options),
                               .value = check_values("value", {kSlots, 2, 32}).to(options),
                               .sinks = check_values("sinks", {16}).mul_(4).to(options.dtype(at::kFloat))};
  if (is_fused) {
    return DecodeBatch(spans, key_rows).attend(inputs);
  }
  std::vector<at::Tensor> outputs;
  for (const at::Tensor& rows : key_rows.split_with_sizes({spans[0].keys, spans[1].keys, spans[2].keys})) {
    const auto gather = [&](const at::Tensor& x) { return x.index_select(0, rows).to(at::kFloat).unsqueeze(0); };
    const at::Tensor query = inputs.query.narrow(0, std::ssize(outputs), 1).to(at::kFloat).unsqueeze(0);
    outputs.push_back(cached_attention(query, gather(inputs.key), gather(inputs.value), /*window=*/0, inputs.sinks)[0]);
  }
  return at::cat(outputs);
}

}  // namespace

// Only the output is rounded to 16 bits.
const Fusion kDecodeFusion{.name = "decode attention", .run_example = decode_example, .tolerance = 5e-3};

DecodeBatch::DecodeBatch(std::span<const AttentionSpan> spans, at::Tensor key_rows) : key_rows_(std::move(key_rows)) {
  std::vector<int> parts;
  std::vector<int> first_parts = {0};
  int end = 0;
  for (int query = 0; query < std::ssize(spans); ++query) {
    const int begin = std::exchange(end, end + static_cast<int>(spans[query].keys));
    for (int key = begin; key < end; key += kernels::kKeysPerPart) {
      parts.insert(parts.end(), {query, key, std::min(end - key, kernels::kKeysPerPart)});
    }
    first_parts.push_back(static_cast<int>(parts.size() / 3));
  }
  parts_ = to_device(at::tensor(parts, at::kInt), key_rows_.device()).view({-1, 3});
  first_parts_ = to_device(at::tensor(first_parts, at::kInt), key_rows_.device());
}

bool DecodeBatch::supports(const AttentionInputs& inputs) {
  const auto has_vectors = [&](const at::Tensor& x) {
    return x.dtype() == inputs.query.dtype() && x.size(2) == inputs.query.size(2) &&
           x.storage_offset() % kernels::kVectorSize == 0;
  };
  return inputs.query.size(2) % (std::int64_t{2} * kernels::kVectorSize) == 0 && has_vectors(inputs.query) &&
         has_vectors(inputs.key) && has_vectors(inputs.value) && can_fuse(kDecodeFusion, inputs.key.options());
}

at::Tensor DecodeBatch::attend(const AttentionInputs& inputs) const {
  const at::Tensor query = inputs.query.narrow(0, 0, first_parts_.size(0) - 1).to(at::kFloat);
  const std::int64_t parts = parts_.size(0);
  const std::int64_t heads = query.size(1);
  const std::int64_t head_dim = query.size(2);
  const at::Tensor scores = at::empty({parts, heads, kernels::kKeysPerPart}, query.options());
  const at::Tensor sums = at::empty({parts, heads, head_dim}, query.options());
  const at::Tensor softmax = at::empty({parts, heads, 2}, query.options());
  const at::Tensor output = at::empty(query.sizes(), query.options());
  const kernels::DecodeArguments arguments{.query = query.const_data_ptr<float>(),
                                           .keys = inputs.key.const_data_ptr(),
                                           .values = inputs.value.const_data_ptr(),
                                           .key_rows = static_cast<const long long*>(key_rows_.const_data_ptr()),
                                           .parts = static_cast<const kernels::KeyPart*>(parts_.const_data_ptr()),
                                           .first_parts = first_parts_.const_data_ptr<int>(),
                                           .sinks = inputs.sinks.defined() ? inputs.sinks.const_data_ptr<float>() : nullptr,
                                           .scores = scores.data_ptr<float>(),
                                           .sums = sums.data_ptr<float>(),
                                           .softmax = static_cast<kernels::PartSoftmax*>(softmax.data_ptr()),
                                           .output = output.data_ptr<float>(),
                                           .queries = static_cast<int>(query.size(0)),
                                           .num_parts = static_cast<int>(parts),
                                           .heads = static_cast<int>(heads),
                                           .kv_heads = static_cast<int>(inputs.key.size(1)),
                                           .head_dim = static_cast<int>(head_dim),
                                           .heads_per_thread = decode_heads_per_thread(heads / inputs.key.size(1)),
                                           .scale = static_cast<float>(std::numbers::log2e / std::sqrt(head_dim))};
  const at::TensorOptions element = inputs.key.options();
  const std::int64_t teams = parts * heads / arguments.heads_per_thread;
  launch_kernel(kDecodeSource, "decode_scores", element, teams * kernels::kKeysPerPart, &arguments);
  launch_kernel(kDecodeSource, "decode_values", element, teams * head_dim / kernels::kVectorSize, &arguments);
  launch_kernel(kDecodeSource, "decode_merge", element, output.numel(), &arguments);
  return output.to(inputs.query.scalar_type());
}

std::int64_t DecodeBatch::temporary_bytes(std::int64_t keys, const at::Tensor& query) {
  const std::int64_t parts = (keys + kernels::kKeysPerPart - 1) / kernels::kKeysPerPart;
  return parts * query.size(1) * (kernels::kKeysPerPart + query.size(2) + 2) * 4;
}

}  // namespace rhea::ops
