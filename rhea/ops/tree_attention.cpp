#include "rhea/ops/tree_attention.h"

#include "rhea/core/error.h"
#include "rhea/core/work_meter.h"
#include "rhea/ops/cpu/attention.h"
#include "rhea/ops/cpu/elements.h"
#include "rhea/ops/device/attention/batches.h"
#include "rhea/ops/gradient.h"
#include "rhea/ops/sinks.h"

#include <ATen/ops/arange.h>
#include <ATen/ops/scaled_dot_product_attention.h>
#include <ATen/ops/tensor.h>

#include <algorithm>
#include <memory>
#include <vector>

namespace rhea::ops {
namespace {

// Owns the arrays of a cpu::TreeMask.
struct AncestorMask {
  std::vector<std::int32_t> first_keys, key_ends, panel_ends;
  at::Tensor lower_bounds;  // [1, tokens]: the smallest of first_keys from each token on
  double pairs = 0;         // of a query and a key that it sees

  [[nodiscard]] cpu::TreeMask view() const {
    return {.first_keys = first_keys.data(), .key_ends = key_ends.data(), .panel_ends = panel_ends.data()};
  }
};

AncestorMask ancestor_mask(std::span<const std::int32_t> parents, std::int64_t window) {
  const auto tokens = static_cast<std::int32_t>(parents.size());
  AncestorMask mask;
  mask.key_ends.resize(cpu::padded(tokens, cpu::kChunk));
  std::vector<std::int32_t> path;
  const auto return_to = [&](std::int32_t parent, std::int32_t end) {
    for (; !path.empty() && path.back() != parent; path.pop_back()) {
      mask.key_ends[path.back()] = end;
    }
  };
  for (std::int32_t t = 0; t < tokens; ++t) {
    return_to(parents[t], t);
    if (path.empty() && parents[t] != -1) {
      fail("tree_attention: token {} has parent {}, which is not depth-first order", t, parents[t]);
    }
    path.push_back(t);
    const std::int64_t seen = window > 0 ? std::min<std::int64_t>(window, std::ssize(path)) : std::ssize(path);
    mask.first_keys.push_back(*(path.end() - seen));
    mask.pairs += static_cast<double>(seen);
  }
  return_to(-1, tokens);

  for (auto panel = mask.key_ends.begin(); panel != mask.key_ends.end(); panel += cpu::kPanel) {
    mask.panel_ends.push_back(*std::max_element(panel, panel + cpu::kPanel));
  }
  std::vector<std::int32_t> bounds = mask.first_keys;
  for (std::int32_t t = tokens - 2; t >= 0; --t) {
    bounds[t] = std::min(bounds[t], bounds[t + 1]);
  }
  mask.lower_bounds = at::tensor(bounds, at::kInt).unsqueeze(0);
  return mask;
}

at::Tensor dense_tree_attention(const at::Tensor& query, const at::Tensor& key, const at::Tensor& value,
                                const AncestorMask& mask) {
  const std::int64_t tokens = query.size(1);
  const auto on_device = [&](const std::vector<std::int32_t>& values) {
    return at::tensor(values, at::kInt).narrow(0, 0, tokens).to(query.device());
  };
  const at::Tensor keys = at::arange(tokens, query.options().dtype(at::kInt)), queries = keys.unsqueeze(1);
  const at::Tensor visible = keys.le(queries)
                                 .logical_and(keys.ge(on_device(mask.first_keys).unsqueeze(1)))
                                 .logical_and(queries.lt(on_device(mask.key_ends)));
  return at::scaled_dot_product_attention(query.transpose(1, 2), key.transpose(1, 2), value.transpose(1, 2), visible, 0.0,
                                          /*is_causal=*/false, std::nullopt, /*enable_gqa=*/query.size(2) != key.size(2))
      .transpose(1, 2)
      .contiguous();
}

}  // namespace

at::Tensor tree_attention(const at::Tensor& query, const at::Tensor& key, const at::Tensor& value,
                          std::span<const std::int32_t> parents, std::int64_t window, std::shared_ptr<VarlenBatch> layout,
                          const at::Tensor& sinks) {
  if (query.dim() != 4 || key.dim() != 4 || key.sizes() != value.sizes() || query.size(0) != 1 || key.size(0) != 1 ||
      query.size(1) != std::ssize(parents) || key.size(1) != query.size(1) || key.size(3) != query.size(3) ||
      query.size(2) % key.size(2) != 0) {
    fail("tree_attention: expected query, key and value [1, {}, heads, head_dim]; got {}, {} and {}", parents.size(),
         c10::str(query.sizes()), c10::str(key.sizes()), c10::str(value.sizes()));
  }
  check_sinks(sinks, query);
  const auto mask = std::make_shared<const AncestorMask>(ancestor_mask(parents, window));
  const double matmul_flops = 2 * mask->pairs * static_cast<double>(query.size(2) * query.size(3));
  const WorkScope scope(Work::kAttention, [&] { return WorkAmount{.flops = 2 * matmul_flops}; });
  if (!cpu::has_kernels_for(query)) {
    if (query.is_cuda() && !layout) {
      layout = batch_of_tree(parents, query.device());
    }
    if (!layout && sinks.defined()) {
      fail("tree_attention: on a CPU, sinks need fp32 or bf16; got {}", c10::toString(query.scalar_type()));
    }
    const at::Tensor output =
        layout ? layout->attend(query, key, value, window, sinks) : dense_tree_attention(query, key, value, *mask);
    // Neither backward pass opens a WorkScope.
    return when_backward(output, [matmul_flops] { count_flops(4 * matmul_flops); });
  }
  const at::Tensor q = kernel_input(query), k = kernel_input(key), v = kernel_input(value);
  const cpu::AttentionResult result = cpu::attention_forward(q, k, v, mask->lower_bounds, mask->view(), sinks);
  const cpu::AttentionResult saved{.output = kernel_input(result.output),
                                   .log_sum_exp = result.log_sum_exp,
                                   .sinks = needs_gradient(sinks) ? result.sinks : at::Tensor()};
  auto backward = [=](at::TensorList grad) {
    const WorkScope backward_scope(Work::kAttention,
                                   [&] { return WorkAmount{.flops = 5 * matmul_flops, .recomputed_flops = matmul_flops}; });
    const auto grads = cpu::attention_backward(grad[0].contiguous(), q, k, v, saved, mask->lower_bounds, mask->view());
    return std::vector{grads[0], grads[1], grads[2], cpu::gradient_of_sinks(grad[0], saved)};
  };
  return with_gradient("tree_attention", {query, key, value, sinks}, {result.output}, std::move(backward))[0];
}

}  // namespace rhea::ops
