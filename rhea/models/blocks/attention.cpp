// Grouped-query attention with rotary positions.
#include "rhea/models/blocks/block.h"
#include "rhea/models/blocks/handover.h"
#include "rhea/ops/norm.h"

#include <ATen/TensorOperators.h>
#include <ATen/ops/arange.h>
#include <ATen/ops/ones.h>

#include <cmath>

namespace rhea {
namespace {

// Returns [batch or 1, seq].
at::Tensor positions_of(const Model::Context& context, at::Device device) {
  if (context.positions.defined()) {
    return context.positions;
  }
  const at::Tensor in_row = at::arange(context.seq, at::TensorOptions(at::kInt).device(device)).unsqueeze(0);
  return context.document_starts.defined() ? in_row - context.document_starts : in_row + context.first_position();
}

bool has_kv_readers(const DecoderArgs& args, std::int64_t layer) {
  for (std::int64_t later = layer + 1; later < args.layers; ++later) {
    if (args.kind(later).shares_kv && args.kv_source(later) == layer) {
      return true;
    }
  }
  return false;
}

class AttentionBlock {
 public:
  explicit AttentionBlock(const LayerBuilder& builder)
      : args_(&builder.args()),
        kind_(&builder.kind()),
        rope_(&builder.rope_tables()),
        head_dim_(args_->head_dim_of(*kind_)),
        kv_source_(args_->kv_source(builder.layer())),
        has_kv_readers_(has_kv_readers(*args_, builder.layer())) {
    const std::int64_t dim = args_->dim, q_dim = args_->heads * head_dim_, kv_dim = args_->kv_heads_of(*kind_) * head_dim_;
    const auto input = [&](const char* name, std::int64_t out) {
      return &builder.linear(name, TensorSplit::kColumnwise, out, dim, LayerBuilder::inner_init(), args_->qkv_bias);
    };
    wq_ = input("attention.wq", args_->attention_gate ? 2 * q_dim : q_dim);
    wk_ = kind_->shares_kv ? nullptr : input("attention.wk", kv_dim);
    wv_ = kind_->shares_kv || kind_->values_from_keys ? nullptr : input("attention.wv", kv_dim);
    wo_ = &builder.linear("attention.wo", TensorSplit::kRowwise, dim, q_dim, builder.residual_init(), args_->attention_out_bias);
    const bool has_qk_norm = args_->qk_norm != QkNorm::kNone, is_whole = args_->qk_norm == QkNorm::kWhole;
    q_norm_ = builder.norm("attention.q_norm", is_whole ? q_dim : head_dim_, has_qk_norm);
    k_norm_ = builder.norm("attention.k_norm", is_whole ? kv_dim : head_dim_, has_qk_norm && !kind_->shares_kv);
    if (args_->attention_sinks) {
      sinks_ = &builder.parameter("attention.sinks.weight", {args_->heads}, Initializer::zeros());
    }
  }

  at::Tensor operator()(const ops::Recomputable& x, const Model::Context& context) const {
    std::vector<at::Tensor> projected = apply_linears(x, {wq_, wk_, wv_});
    at::Tensor query = std::move(projected[0]), gate;
    if (args_->attention_gate) {
      const auto halves = query.unflatten(-1, {-1, 2, head_dim_}).unbind(-2);
      query = halves[0].flatten(2);
      gate = halves[1].sigmoid().flatten(2);
    }
    query = encode(query, q_norm_, context);
    const std::vector<at::Tensor> kv = keys_and_values(projected, context);
    projected.clear();
    // A layer that shares keys and values also shares their cache.
    const at::Tensor attended =
        Model::attend(kv_source_, scaled(query, context), kv[0], kv[1], context, kind_->window, own_sinks());
    return (*wo_)(gate.defined() ? attended * gate : attended);
  }

 private:
  [[nodiscard]] at::Tensor in_heads(const at::Tensor& all) const { return all.unflatten(-1, {-1, head_dim_}); }

  // Under tensor parallelism, each rank has all sinks and uses those of its heads, as it does with biases.
  [[nodiscard]] at::Tensor own_sinks() const {
    if (sinks_ == nullptr) {
      return {};
    }
    const RowRange heads = wq_->slices > 1 ? rows_of_part(args_->heads, wq_->slice, wq_->slices) : RowRange{0, args_->heads};
    return sinks_->tensor.narrow(0, heads.first, heads.count).to(at::kFloat);
  }

  // Normalizes and rotates projected queries or keys. Returns [batch, seq, heads, head_dim].
  [[nodiscard]] at::Tensor encode(const at::Tensor& all, const RmsNorm& norm, const Model::Context& context) const {
    const at::Tensor normed = args_->qk_norm == QkNorm::kWhole ? in_heads(norm(all)) : norm(in_heads(all)).tensor;
    return kind_->rope ? rotate_heads(normed, *rope_, args_->rope_layout, context) : normed;
  }

  // `projected` has the outputs of those of wq, wk and wv that exist.
  [[nodiscard]] std::vector<at::Tensor> keys_and_values(at::TensorList projected, const Model::Context& context) const {
    const Handover::Key shared{Handover::Kind::kKeysAndValues, kv_source_};
    if (kind_->shares_kv) {
      return context.handover->read(shared);
    }
    const at::Tensor key = encode(projected[1], k_norm_, context);
    at::Tensor value = in_heads(projected.back());
    if (args_->value_norm) {
      value = ops::rms_norm(value, at::ones({head_dim_}, value.options().dtype(at::kFloat)), args_->norm_eps).tensor;
    }
    if (has_kv_readers_) {
      context.handover->offer(shared, {key, value});
    }
    return {key, value};
  }

  // The attention kernels scale by head_dim^-1/2. Any other factor goes into the queries.
  [[nodiscard]] at::Tensor scaled(at::Tensor query, const Model::Context& context) const {
    if (args_->attention_scale != 0) {
      query = query * (args_->attention_scale * std::sqrt(static_cast<double>(head_dim_)));
    }
    const auto [beta, period] = args_->query_temperature;
    const std::int64_t positions = context.positions.defined() ? context.num_positions : context.first_position() + context.seq;
    if (beta == 0 || positions <= period) {
      return query;
    }
    const at::Tensor factors = positions_of(context, query.device()).div(period, "floor").to(at::kFloat).log1p() * beta + 1;
    return (query * factors.unsqueeze(-1).unsqueeze(-1)).to(query.scalar_type());
  }

  const DecoderArgs* args_;
  const LayerKind* kind_;
  const RopeTables* rope_;
  std::int64_t head_dim_, kv_source_;
  bool has_kv_readers_;
  const Linear *wq_ = nullptr, *wk_ = nullptr, *wv_ = nullptr, *wo_ = nullptr;
  RmsNorm q_norm_, k_norm_;
  const Parameter* sinks_ = nullptr;
};

}  // namespace

DecoderBlock build_attention(const LayerBuilder& builder) {
  return AttentionBlock(builder);
}

}  // namespace rhea
