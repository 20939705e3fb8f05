#include "rhea/ops/device/self_check.h"

#include "rhea/core/random.h"
#include "rhea/ops/activation.h"
#include "rhea/ops/attention.h"
#include "rhea/ops/cross_entropy.h"
#include "rhea/ops/device/capabilities.h"
#include "rhea/ops/device/host_copy.h"
#include "rhea/ops/embedding.h"
#include "rhea/ops/linear.h"
#include "rhea/ops/norm.h"
#include "rhea/ops/quantize.h"
#include "rhea/ops/rotary_embedding.h"

#include <ATen/TensorOperators.h>
#include <ATen/ops/arange.h>
#include <ATen/ops/empty.h>
#include <c10/core/GradMode.h>
#include <fmt/format.h>

#include <cmath>
#include <utility>
#include <vector>

namespace rhea::ops {
namespace {

using NamedResults = std::vector<std::pair<std::string, at::Tensor>>;

// Runs the layer on one device, from inputs that are the same on all.
class CheckedLayer {
 public:
  CheckedLayer(at::Device device, const LayerCheck& check) : device_(device), check_(check), dim_(kHeads * check.head_dim) {}

  // Returns the outputs of the ops, then the gradients, in the order in which they are computed.
  NamedResults run() && {
    const at::AutoGradMode with_gradients(true);
    const at::Tensor index = at::arange(kRows * check_.seq_len, at::kLong).view({kRows, -1});
    const at::Tensor tokens = (index * index).remainder(kVocab), labels = (index * 7).remainder(kVocab);
    at::Tensor x = keep("embedding", embedding(to_device(tokens, device_), weight("embedding", {kVocab, dim_}), check_.dtype));
    x = x + attention(keep("rms_norm", rms_norm(x, weight("norm", {dim_}), 1e-5)));
    x = x + feed_forward(x);
    const at::Tensor targets = to_device(labels.masked_fill(labels.remainder(5) == 0, -100).flatten(), device_);
    keep("cross entropy", linear_cross_entropy(x.flatten(0, 1), matrix("head", kVocab), targets)).backward();
    for (; !weights_.empty(); weights_.pop_back()) {
      keep("gradient of " + weights_.back().first, weights_.back().second.grad());
    }
    return std::move(results_);
  }

 private:
  static constexpr std::int64_t kRows = 2, kHeads = 4, kKeyHeads = 2, kVocab = 101;

  at::Tensor attention(const at::Tensor& x) {
    const at::Tensor starts = check_.has_documents ? to_device(document_starts(), device_) : at::Tensor();
    const auto tables = rope_tables(check_.head_dim, check_.seq_len, {});
    const at::Tensor cos = std::get<0>(tables).to(device_), sin = std::get<1>(tables).to(device_);
    const auto project = [&](const char* name, std::int64_t heads) {
      return keep("linear", linear(x, matrix(name, heads * check_.head_dim))).unflatten(-1, {heads, -1});
    };
    const at::Tensor query = keep("RoPE", rotary_embedding(project("wq", kHeads), cos, sin, starts, 0));
    const at::Tensor key = rotary_embedding(project("wk", kKeyHeads), cos, sin, starts, 0), value = project("wv", kKeyHeads);
    return keep("attention", causal_attention(query, key, value, starts, check_.window)).flatten(2);
  }

  at::Tensor feed_forward(const at::Tensor& x) {
    const at::Tensor kept = keep("dropout", dropout(x, {.probability = check_.dropout, .row_keys = {1, ~std::uint64_t{2}}}));
    const at::Tensor gate = linear(kept, matrix("w1", dim_));
    at::Tensor frozen = normal("w3", {dim_, dim_}) / std::sqrt(dim_);
    frozen = check_.quantized ? quantize(frozen, *check_.quantized) : frozen;
    const at::Tensor up = keep("frozen linear", linear(kept, Weight(frozen.to(device_), check_.quantized)));
    return keep("SwiGLU", swiglu(gate, up));
  }

  // Documents of another length in each row, and a shorter last one.
  at::Tensor document_starts() const {
    const at::Tensor length = (at::arange(kRows, at::kInt) * 5 + check_.seq_len / 3).unsqueeze(1);
    const at::Tensor position = at::arange(check_.seq_len, at::kInt);
    return position - position.remainder(length);
  }

  static at::Tensor normal(const char* name, at::IntArrayRef shape) {
    const at::Tensor values = at::empty(shape, at::kFloat);
    fill_normal({values.mutable_data_ptr<float>(), static_cast<std::size_t>(values.numel())}, stream_key(0, name), 0);
    return values;
  }

  at::Tensor weight(const char* name, at::IntArrayRef shape, double scale = 1) {
    return weights_.emplace_back(name, (normal(name, shape) * scale).to(device_).requires_grad_()).second;
  }

  at::Tensor matrix(const char* name, std::int64_t rows) { return weight(name, {rows, dim_}, 1 / std::sqrt(dim_)); }

  at::Tensor keep(std::string name, const at::Tensor& x) {
    results_.emplace_back(std::move(name), x.detach().cpu().to(at::kDouble));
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

}  // namespace

Difference compare_with_cpu(at::Device gpu, const LayerCheck& check) {
  LayerCheck in_fp32 = check;
  in_fp32.dtype = at::kFloat;
  const NamedResults found = CheckedLayer(gpu, check).run(), expected = CheckedLayer(at::kCPU, in_fp32).run();
  Difference worst;
  for (std::size_t i = 0; i < expected.size() && worst.is_tolerable(); ++i) {
    const auto& [name, reference] = expected[i];
    const auto error = ((found[i].second - reference).norm() / reference.norm()).item<double>();
    if (std::isnan(error) || error >= worst.error) {
      worst = {.tensor = name, .error = error, .tolerance = tolerance_of(check.dtype)};
    }
  }
  return worst;
}

std::string self_check(at::Device gpu) {
  try {
    for (const at::ScalarType dtype : {at::kFloat, at::kBFloat16}) {
      if (dtype != at::kFloat && !has_fp32_output_matmul(gpu, dtype)) {
        continue;
      }
      if (const Difference worst = compare_with_cpu(gpu, {.dtype = dtype}); !worst.is_tolerable()) {
        return fmt::format("in {}, the {} differs from the CPU's by {:.2g} (tolerance {:.2g})", c10::getDtypeNames(dtype).first,
                           worst.tensor, worst.error, worst.tolerance);
      }
    }
    return "";
  } catch (const c10::Error& error) {
    const std::string reason = error.what_without_backtrace();
    return reason.substr(0, reason.find('\n'));
  }
}

}  // namespace rhea::ops
