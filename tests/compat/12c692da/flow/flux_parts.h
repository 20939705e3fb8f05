// The parts that Flux's blocks are made of. Parameters have the names of diffusers' FluxTransformer2DModel.
#pragma once

#include <rhea/models/module.h>
#include <rhea/ops/norm.h>
#include <rhea/ops/rotary_embedding.h>

#include <ATen/TensorOperators.h>
#include <ATen/ops/arange.h>
#include <ATen/ops/cat.h>
#include <ATen/ops/layer_norm.h>
#include <ATen/ops/scaled_dot_product_attention.h>

#include <cmath>

namespace flow {

using at::Tensor;
using rhea::Linear;
using rhea::Tensors;

inline constexpr std::int64_t kGrid = 7;  // patches in each direction
inline constexpr std::int64_t kPatches = kGrid * kGrid;
inline constexpr std::int64_t kPatchSide = 4;
inline constexpr std::int64_t kPatchSize = kPatchSide * kPatchSide;
inline constexpr std::int64_t kHeadDim = 32;
inline constexpr double kNormEps = 1e-6;

// Adds the parameters of one block to the module.
struct Builder {
  rhea::Module* module;
  std::int64_t dim;
  std::string prefix = {};

  // With the gain 0, a block begins as the identity.
  [[nodiscard]] const Linear* linear(const std::string& name, std::int64_t out, std::int64_t in, double gain = 1) const {
    const auto first = gain == 0 ? rhea::Initializer::zeros() : rhea::Initializer::normal(gain / std::sqrt(in));
    return &module->add_linear(prefix + name, out, in, first, /*has_bias=*/true);
  }

  [[nodiscard]] const rhea::Parameter* head_norm(const std::string& name) const {
    return &module->add_parameter(prefix + name + ".weight", {kHeadDim}, rhea::Initializer::ones());
  }
};

inline Tensor frequencies(std::int64_t count) {
  return (at::arange(count, at::kFloat) * (-std::log(1e4) / static_cast<double>(count))).exp();
}

// Normalizes x, then shifts and scales it as the conditioning says.
inline Tensor modulate(const Tensor& x, const Tensor& shift, const Tensor& scale) {
  return shift.addcmul(at::layer_norm(x, {x.size(-1)}, {}, {}, kNormEps), scale + 1);
}

// Makes the queries, keys and values of one stream, each [batch, tokens, heads, 32].
class Projections {
 public:
  // `names` are those of the three projections, and of the norms of the first two.
  Projections(const Builder& builder, const std::vector<std::string>& names)
      : query_(builder.linear(names[0], builder.dim, builder.dim)),
        key_(builder.linear(names[1], builder.dim, builder.dim)),
        value_(builder.linear(names[2], builder.dim, builder.dim)),
        query_norm_(builder.head_norm(names[3])),
        key_norm_(builder.head_norm(names[4])) {}

  Tensors operator()(const Tensor& x) const {
    const auto heads = [&x](const Linear* linear) { return (*linear)(x).unflatten(-1, {x.size(-1) / kHeadDim, kHeadDim}); };
    return {rhea::ops::rms_norm(heads(query_), query_norm_->tensor, kNormEps),
            rhea::ops::rms_norm(heads(key_), key_norm_->tensor, kNormEps), heads(value_)};
  }

 private:
  const Linear* query_;
  const Linear* key_;
  const Linear* value_;
  const rhea::Parameter* query_norm_;
  const rhea::Parameter* key_norm_;
};

// Attention among the caption and the patches, in this order. RoPE has 4 unused channels, and 14 each for a patch's row and
// column.
class Attention {
 public:
  Attention() {
    const Tensor patch = at::arange(-1, kPatches, at::kFloat).clamp_min(0).unsqueeze(1);  // the caption is at the origin
    const Tensor row = (patch / kGrid).floor();
    const Tensor angles = at::cat({patch * 0 * frequencies(2), row * frequencies(7), patch % kGrid * frequencies(7)}, 1);
    cos_ = angles.cos();
    sin_ = angles.sin();
  }

  // Returns [batch, tokens, dim].
  Tensor operator()(const Tensors& qkv) const {
    const auto rotated = [this](const Tensor& x) {
      return rhea::ops::rotary_embedding(x, cos_.to(x.device()), sin_.to(x.device()), {}, 0).transpose(1, 2);
    };
    return at::scaled_dot_product_attention(rotated(qkv[0]), rotated(qkv[1]), qkv[2].transpose(1, 2)).transpose(1, 2).flatten(2);
  }

 private:
  Tensor cos_;
  Tensor sin_;
};

}  // namespace flow
