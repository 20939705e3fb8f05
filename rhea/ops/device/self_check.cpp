#include "rhea/ops/device/self_check.h"

#include "rhea/ops/activation.h"
#include "rhea/ops/attention.h"
#include "rhea/ops/cross_entropy.h"
#include "rhea/ops/device/capabilities.h"
#include "rhea/ops/device/fusions/fusion.h"
#include "rhea/ops/device/host_copy.h"
#include "rhea/ops/embedding.h"
#include "rhea/ops/linear.h"
#include "rhea/ops/norm.h"
#include "rhea/ops/paged_attention.h"
#include "rhea/ops/quantize.h"
#include "rhea/ops/rotary_embedding.h"
#include "rhea/ops/stochastic_rounding.h"
#include "rhea/ops/tree_attention.h"

#include <ATen/TensorOperators.h>
#include <ATen/ops/arange.h>
#include <ATen/ops/empty_like.h>
#include <c10/core/GradMode.h>
#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <numeric>
#include <utility>
#include <vector>

namespace rhea::ops {
namespace {

using NamedResults = std::vector<std::pair<std::string, at::Tensor>>;

constexpr std::int64_t kHeads = 4;
constexpr std::int64_t kKeyHeads = 2;

// Runs the layer on one device, from inputs that are the same on all.
class CheckedLayer {
 public:
  CheckedLayer(at::Device device, const LayerCheck& check) : device_(device), check_(check), dim_(kHeads * check.head_dim) {}

  // Returns the outputs of the ops, then the gradients, in the order in which they are computed.
  NamedResults run() && {
    const at::AutoGradMode with_gradients(true);
    for (int microbatch = 0; microbatch < check_.microbatches; ++microbatch) {
      forward_and_backward(microbatch);
    }
    for (; !weights_.empty(); weights_.pop_back()) {
      keep("gradient of " + weights_.back().first, weights_.back().second.grad());
    }
    return std::move(results_);
  }

 private:
  static constexpr std::int64_t kRows = 2, kVocab = 101, kRank = 8;

  void forward_and_backward(int microbatch) {
    const at::Tensor index = at::arange(kRows * check_.seq_len, at::kLong).view({kRows, -1}) * (microbatch + 1);
    const at::Tensor tokens = (index * index).remainder(kVocab), labels = (index * 7).remainder(kVocab);
    at::Tensor x = keep("embedding", embedding(to_device(tokens, device_), weight("embedding", {kVocab, dim_}), check_.dtype));
    x = x + attention(keep("rms_norm", rms_norm(x, weight("norm", {dim_}), 1e-5)));
    x = x + feed_forward(x);
    const at::Tensor targets = to_device(labels.masked_fill(labels.remainder(5) == 0, -100).flatten(), device_);
    keep("cross entropy", linear_cross_entropy(x.flatten(0, 1), matrix("head", kVocab), targets)).backward();
  }

  at::Tensor attention(const at::Tensor& x) {
    const at::Tensor starts = check_.has_documents ? to_device(document_starts(), device_) : at::Tensor();
    const auto tables = rope_tables(check_.head_dim, check_.seq_len, {});
    const at::Tensor cos = std::get<0>(tables).to(device_), sin = std::get<1>(tables).to(device_);
    const auto project = [&](const char* name, std::int64_t heads) {
      return keep("linear", linear(x, matrix(name, heads * check_.head_dim))).unflatten(-1, {heads, -1});
    };
    const at::Tensor query = keep("RoPE", rotary_embedding(project("wq", kHeads), cos, sin, starts, 0));
    const at::Tensor key = rotary_embedding(project("wk", kKeyHeads), cos, sin, starts, 0), value = project("wv", kKeyHeads);
    if (check_.shares_prefixes) {
      return keep("attention with shared prefixes", attend_in_tree(query, key, value)).flatten(2);
    }
    return keep("attention", causal_attention(query, key, value, starts, check_.window)).flatten(2);
  }

  at::Tensor feed_forward(const at::Tensor& x) {
    const Dropout mask{.probability = check_.dropout, .row_keys = {1, ~std::uint64_t{2}}};
    const at::Tensor gate = linear(keep("dropout", dropout(x, mask)), matrix("w1", dim_));
    at::Tensor frozen = check_values("w3", {dim_, dim_}) / std::sqrt(dim_);
    frozen = check_.quantized ? quantize(frozen, *check_.quantized) : frozen;
    LowRank lora;
    if (check_.has_lora) {
      lora = {.down = matrix("lora_A", kRank), .up = weight("lora_B", {dim_, kRank}), .scale = 0.25, .dropout = mask};
    }
    const Weight base(frozen.to(device_), check_.quantized);
    const at::Tensor up = keep("frozen linear", linear(x, base, {}, check_.has_lora ? &lora : nullptr));
    return keep("SwiGLU", swiglu(gate, up));
  }

  // Documents of another length in each row, and a shorter last one.
  at::Tensor document_starts() const {
    const at::Tensor length = (at::arange(kRows, at::kInt) * 5 + check_.seq_len / 3).unsqueeze(1);
    const at::Tensor position = at::arange(check_.seq_len, at::kInt);
    return position - position.remainder(length);
  }

  // Each document but the first continues the first few tokens of the one before it.
  at::Tensor attend_in_tree(const at::Tensor& query, const at::Tensor& key, const at::Tensor& value) const {
    const std::int32_t length = check_.branch_len;
    const std::int32_t shared = (length / 4) + 1;
    std::vector<std::int32_t> parents = {-1};
    for (std::int32_t token = 1; token < kRows * check_.seq_len; ++token) {
      parents.push_back(token % length == 0 ? token - length + shared : token - 1);
    }
    const auto in_one_sequence = [](const at::Tensor& x) { return x.flatten(0, 1).unsqueeze(0); };
    return tree_attention(in_one_sequence(query), in_one_sequence(key), in_one_sequence(value), parents, check_.window)
        .view(query.sizes());
  }

  at::Tensor weight(const char* name, at::IntArrayRef shape, double scale = 1) {
    const auto known = std::ranges::find_if(weights_, [name](const auto& named) { return named.first == name; });
    if (known != weights_.end()) {
      return known->second;
    }
    at::Tensor values = check_values(name, shape) * scale;
    if (check_.has_bfloat16_weights && shape.size() > 1) {
      values = values.to(at::kBFloat16).to(device_.is_cpu() ? at::kFloat : at::kBFloat16);
    }
    return weights_.emplace_back(name, values.to(device_).requires_grad_()).second;
  }

  at::Tensor matrix(const char* name, std::int64_t rows) { return weight(name, {rows, dim_}, 1 / std::sqrt(dim_)); }

  at::Tensor keep(std::string name, const at::Tensor& x) {
    results_.emplace_back(std::move(name), x.detach());
    return x;
  }

  at::Device device_;
  LayerCheck check_;
  std::int64_t dim_;
  NamedResults weights_, results_;
};

// Several times the rounding error of the layer; for fp32, that of TF32, which some containers turn on. A wrong mask or index
// gives errors near 1.
double tolerance_of(at::ScalarType dtype) {
  return dtype == at::kBFloat16 ? 5e-2 : 1e-2;
}

// Queries, keys and values [tokens, heads, head_dim] of one sequence.
struct CheckedCache {
  CheckedCache(at::Device device, const LayerCheck& check)
      : query(check_values("query", {check.seq_len, kHeads, check.head_dim}).to(device, check.dtype)),
        key(check_values("key", {check.seq_len, kKeyHeads, check.head_dim}).to(device, check.dtype)),
        value(check_values("value", key.sizes()).to(device, check.dtype)) {}

  at::Tensor query, key, value;
};

NamedResults run_layer(at::Device device, const LayerCheck& check) {
  return CheckedLayer(device, check).run();
}

NamedResults run_cached_attention(at::Device device, const LayerCheck& check) {
  const CheckedCache cache(device, check);
  const auto attend = [&](std::int64_t queries) {
    const at::Tensor query = cache.query.narrow(0, 0, queries).unsqueeze(0);
    return cached_attention(query, cache.key.unsqueeze(0), cache.value.unsqueeze(0), check.window);
  };
  return {{"cached prefill", attend(9)}, {"cached decode step", attend(1)}};
}

// Three requests of different lengths have slots in common.
NamedResults run_paged_attention(at::Device device, const LayerCheck& check) {
  const CheckedCache cache(device, check);
  std::vector<std::int32_t> slots(check.seq_len);
  std::iota(slots.rbegin(), slots.rend(), 0);
  const std::span<const std::int32_t> all = slots;
  const auto attend = [&](std::int64_t queries) {
    const std::vector<PagedSegment> segments = {{.first_query = 0, .queries = 1, .slots = all},
                                                {.first_query = 1, .queries = 1, .slots = all.last(all.size() / 3)},
                                                {.first_query = 2, .queries = queries, .slots = all.first(all.size() / 2)}};
    return paged_attention(cache.query.narrow(0, 0, 2 + queries), cache.key, cache.value, segments, check.window);
  };
  return {{"paged prefill", attend(9)}, {"paged decode step", attend(1)}};
}

Difference compare_results(NamedResults (*run)(at::Device, const LayerCheck&), at::Device gpu, const LayerCheck& check) {
  LayerCheck in_fp32 = check;
  in_fp32.dtype = at::kFloat;
  const NamedResults found = run(gpu, check);
  const NamedResults expected = run(at::kCPU, in_fp32);
  Difference worst;
  for (std::size_t i = 0; i < expected.size() && worst.is_tolerable(); ++i) {
    const auto& [name, reference] = expected[i];
    const double error = relative_difference(found[i].second, reference);
    if (std::isnan(error) || error >= worst.error) {
      worst = {.tensor = name, .error = error, .tolerance = tolerance_of(check.dtype)};
    }
  }
  return worst;
}

// Returns the rounding errors, which other random bits would change entirely.
at::Tensor errors_of_loaded_weights(at::Device device) {
  const at::Tensor values = check_values("weights", {2, 500}).to(device);
  const at::Tensor rounded = at::empty_like(values, at::kBFloat16);
  copy_weights(rounded, values);
  return values - rounded;
}

std::string problem_in(at::ScalarType dtype, const Difference& worst) {
  if (worst.is_tolerable()) {
    return "";
  }
  return fmt::format("in {}, the {} differs from the CPU's by {:.2g} (tolerance {:.2g})", c10::getDtypeNames(dtype).first,
                     worst.tensor, worst.error, worst.tolerance);
}

std::string self_check_in(at::Device gpu, at::ScalarType dtype) {
  const LayerCheck plain{.dtype = dtype, .microbatches = 2};
  // Its branches are longer than the attention kernels' tiles of 128 tokens.
  const LayerCheck qlora{.dtype = dtype,
                         .seq_len = 144,
                         .head_dim = 32,
                         .dropout = 0.25,
                         .quantized = GgmlType::kQ4_0,
                         .has_lora = true,
                         .shares_prefixes = true,
                         .branch_len = 135};
  const LayerCheck long_cache{.dtype = dtype, .seq_len = 600};  // FlashAttention splits its keys
  for (const Difference& worst : {compare_with_cpu(gpu, plain), compare_with_cpu(gpu, qlora),
                                  compare_cached_attention(gpu, long_cache), compare_paged_attention(gpu, long_cache)}) {
    if (!worst.is_tolerable()) {
      return problem_in(dtype, worst);
    }
  }
  return "";
}

}  // namespace

Difference compare_with_cpu(at::Device gpu, const LayerCheck& check) {
  return compare_results(run_layer, gpu, check);
}

Difference compare_cached_attention(at::Device gpu, const LayerCheck& check) {
  return compare_results(run_cached_attention, gpu, check);
}

Difference compare_paged_attention(at::Device gpu, const LayerCheck& check) {
  return compare_results(run_paged_attention, gpu, check);
}

Difference compare_stochastic_rounding(at::Device gpu) {
  const double error = relative_difference(errors_of_loaded_weights(gpu), errors_of_loaded_weights(at::kCPU));
  if (error != 0) {
    return {.tensor = "stochastic rounding", .error = error, .tolerance = 0};
  }
  const auto update_on = [](at::Device device) {
    return kAdamWFusion.run_example(at::TensorOptions(at::kBFloat16).device(device), /*is_fused=*/false);
  };
  return {.tensor = "update of AdamW8bit",
          .error = relative_difference(update_on(gpu), update_on(at::kCPU)),
          .tolerance = kAdamWFusion.tolerance};
}

std::string self_check(at::Device gpu) {
  try {
    std::string problem = self_check_in(gpu, at::kFloat);
    const at::ScalarType reduced = has_fp32_output_matmul(gpu, at::kBFloat16) ? at::kBFloat16 : at::kHalf;
    if (problem.empty()) {
      problem = self_check_in(gpu, reduced);
    }
    return problem.empty() ? problem_in(at::kBFloat16, compare_stochastic_rounding(gpu)) : problem;
  } catch (const c10::Error& error) {
    const std::string reason = error.what_without_backtrace();
    return reason.substr(0, reason.find('\n'));
  }
}

}  // namespace rhea::ops
