// Multi-head latent attention (DeepSeek-V2, arXiv 2405.04434). The latent vector is expanded to ordinary keys and values, so all
// attention kernels and caches apply. Values are padded to the size of the keys.
#include "rhea/models/blocks/block.h"

#include <ATen/TensorOperators.h>
#include <ATen/ops/cat.h>
#include <ATen/ops/constant_pad_nd.h>

#include <cmath>

namespace rhea {
namespace {

constexpr double kLatentNormEps = 1e-6;  // in every family, whatever its other norms have

RmsNorm latent_norm(const LayerBuilder& builder, const char* name, std::int64_t size) {
  RmsNorm norm = builder.norm(name, size, /*exists=*/size > 0);
  norm.eps = kLatentNormEps;
  return norm;
}

double score_factor(const LatentAttentionArgs& latent, const ops::RopeOptions& rope) {
  const auto* yarn = std::get_if<ops::YarnScaling>(&rope.scaling);
  if (yarn == nullptr || yarn->factor <= 1) {
    return 1;
  }
  return std::pow(1 + (0.1 * latent.mscale_all_dim * std::log(yarn->factor)), 2);
}

class LatentAttentionBlock {
 public:
  LatentAttentionBlock(const LayerBuilder& builder, const ops::RopeOptions& rope)
      : latent_(builder.args().latent),
        tables_(&builder.rope_tables()),
        layer_(builder.layer()),
        rope_dim_(rope.rotated),
        plain_dim_(builder.args().head_dim - rope_dim_),
        score_factor_(score_factor(latent_, rope)) {
    const std::int64_t dim = builder.args().dim;
    const std::int64_t heads = builder.args().heads;
    const auto linear = [&builder](const char* name, TensorSplit split, std::int64_t out, std::int64_t in) {
      return &builder.linear(name, split, out, in, LayerBuilder::inner_init());
    };
    if (latent_.query_rank > 0) {
      wq_a_ = linear("mla.wq_a", TensorSplit::kNone, latent_.query_rank, dim);
      q_norm_ = latent_norm(builder, "mla.q_norm", latent_.query_rank);
      wq_b_ = linear("mla.wq_b", TensorSplit::kColumnwise, heads * (plain_dim_ + rope_dim_), latent_.query_rank);
    } else {
      wq_a_ = linear("mla.wq", TensorSplit::kColumnwise, heads * (plain_dim_ + rope_dim_), dim);
    }
    wkv_a_ = linear("mla.wkv_a", TensorSplit::kNone, latent_.kv_rank + rope_dim_, dim);
    kv_norm_ = latent_norm(builder, "mla.kv_norm", latent_.kv_rank);
    wkv_b_ = linear("mla.wkv_b", TensorSplit::kColumnwise, heads * (plain_dim_ + latent_.value_dim), latent_.kv_rank);
    wo_ = &builder.linear("attention.wo", TensorSplit::kRowwise, dim, heads * latent_.value_dim, builder.residual_init());
  }

  at::Tensor operator()(const ops::Recomputable& x, const Model::Context& context) const {
    const std::vector<at::Tensor> projected = apply_linears(x, {wq_a_, wkv_a_});
    const auto [key, value] = keys_and_values(projected[1], context);
    const at::Tensor attended = Model::attend(layer_, queries(projected[0], context), key, value, context);
    return (*wo_)(attended.unflatten(-1, {-1, plain_dim_ + rope_dim_}).narrow(-1, 0, latent_.value_dim).flatten(2));
  }

 private:
  [[nodiscard]] at::Tensor rotated(const at::Tensor& heads, const Model::Context& context) const {
    return rotate_heads(heads, *tables_, ops::RopeLayout::kNeighbours, context);
  }

  [[nodiscard]] at::Tensor queries(const at::Tensor& projected, const Model::Context& context) const {
    const at::Tensor all = wq_b_ != nullptr ? (*wq_b_)(q_norm_(projected)) : projected;
    const auto parts = all.unflatten(-1, {-1, plain_dim_ + rope_dim_}).split_with_sizes({plain_dim_, rope_dim_}, -1);
    const at::Tensor query = at::cat({parts[0], rotated(parts[1], context)}, -1);
    return score_factor_ == 1 ? query : query * score_factor_;
  }

  [[nodiscard]] std::pair<at::Tensor, at::Tensor> keys_and_values(const at::Tensor& projected,
                                                                  const Model::Context& context) const {
    const auto compressed = projected.split_with_sizes({latent_.kv_rank, rope_dim_}, -1);
    const at::Tensor expanded =
        (*wkv_b_)(kv_norm_(compressed[0].contiguous())).unflatten(-1, {-1, plain_dim_ + latent_.value_dim});
    const auto parts = expanded.split_with_sizes({plain_dim_, latent_.value_dim}, -1);
    const at::Tensor shared = rotated(compressed[1].unsqueeze(2), context).expand({-1, -1, expanded.size(2), -1});
    return {at::cat({parts[0], shared}, -1), at::constant_pad_nd(parts[1], {0, plain_dim_ + rope_dim_ - latent_.value_dim})};
  }

  LatentAttentionArgs latent_;
  const RopeTables* tables_;
  std::int64_t layer_;
  std::int64_t rope_dim_;
  std::int64_t plain_dim_;  // of a query or key, without positions
  double score_factor_;
  const Linear* wq_a_ = nullptr;
  const Linear* wq_b_ = nullptr;  // null: wq_a_ gives the queries
  const Linear* wkv_a_ = nullptr;
  const Linear* wkv_b_ = nullptr;
  const Linear* wo_ = nullptr;
  RmsNorm q_norm_;
  RmsNorm kv_norm_;
};

}  // namespace

DecoderBlock build_latent_attention(const LayerBuilder& builder) {
  return LatentAttentionBlock(builder, builder.kind().rope.value_or(ops::RopeOptions()));
}

}  // namespace rhea
