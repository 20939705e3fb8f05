#include "rhea/models/decoder.h"

#include "rhea/core/error.h"
#include "rhea/ops/activation.h"
#include "rhea/ops/norm.h"

#include <ATen/TensorOperators.h>
#include <fmt/format.h>

#include <algorithm>
#include <bit>
#include <cmath>

namespace rhea {
namespace {

// torchtitan cuts these at the absolute +-2, a hundred standard deviations: a plain normal in all but name.
constexpr double kLinearStd = 0.02;

ModelShape shape_of(const DecoderArgs& args) {
  return {.dim = args.dim,
          .layers = args.layers,
          .heads = args.heads,
          .kv_heads = args.kv_heads,
          .head_dim = args.head_dim,
          .hidden_dim = args.hidden_dim,
          .vocab_size = args.vocab_size,
          .max_seq_len = args.max_seq_len,
          .tied = args.tied,
          .gated = true,
          .qk_norm = args.qk_norm != QkNorm::kNone};
}

void check(const DecoderArgs& args) {
  if (args.head_dim < 2 || args.head_dim % 2 != 0) {
    fail_usage("RoPE requires an even head_dim, got {}", args.head_dim);
  }
  if (args.heads % args.kv_heads != 0) {
    fail_usage("the number of heads ({}) must be a multiple of the number of key-value heads ({})", args.heads, args.kv_heads);
  }
}

}  // namespace

Decoder::Decoder(const DecoderArgs& args) : Model(shape_of(args)), args_(args), rope_(args.kinds.size()) {
  check(args);
  // The head's std is dim^-1/2, cut at three of them. A tied table is initialized as a head: N(0, 1) would make logits of std
  // sqrt(dim).
  const auto head_init = Initializer::truncated_normal(1.0 / std::sqrt(static_cast<double>(args.dim)), 3.0);
  begin_unit(0);
  tok_embeddings_ =
      &add_parameter("tok_embeddings.weight", {args.vocab_size, args.dim}, args.tied ? head_init : Initializer::normal(1.0));
  for (std::int64_t i = 0; i < args.layers; ++i) {
    begin_unit(i + 1);
    layers_.push_back(build_layer(i));
  }
  begin_unit(args.layers + 1);
  norm_ = &add_parameter("norm.weight", {args.dim}, Initializer::ones());
  output_ = args.tied ? tok_embeddings_ : &add_parameter("output.weight", {args.vocab_size, args.dim}, head_init);
  begin_unit(std::nullopt);
}

std::string Decoder::why_unsupported(Parallelism kind) const {
  if (typeid(*this) != typeid(Decoder)) {
    return Model::why_unsupported(kind);
  }
  return kind == Parallelism::kTensor && args_.qk_norm == QkNorm::kWhole ? "it normalizes queries and keys over all heads" : "";
}

Decoder::Layer Decoder::build_layer(std::int64_t index) {
  const std::int64_t dim = args_.dim, hidden = args_.hidden_dim;
  const std::int64_t q_dim = args_.heads * args_.head_dim, kv_dim = args_.kv_heads * args_.head_dim;
  const auto depth = static_cast<double>(args_.depth_init ? index + 1 : args_.layers);
  const auto inner = Initializer::normal(kLinearStd);
  const auto residual = Initializer::normal(kLinearStd / std::sqrt(2.0 * depth));
  const std::string prefix = fmt::format("layers.{}.", index);
  const auto norm = [&](bool exists, const char* name, std::int64_t size) {
    return exists ? &add_parameter(prefix + name + ".weight", {size}, Initializer::ones()) : nullptr;
  };
  const auto linear = [&](const char* name, TensorSplit split, std::int64_t out, std::int64_t in, Initializer init,
                          bool has_bias) {
    Linear& added = add_linear(prefix + name, out, in, init, has_bias);
    added.split = split;
    return &added;
  };
  const bool has_qk_norm = args_.qk_norm != QkNorm::kNone, is_whole = args_.qk_norm == QkNorm::kWhole;

  Layer layer{};
  layer.rope = args_.kind_of_layer.empty() ? 0 : args_.kind_of_layer.at(static_cast<std::size_t>(index));
  layer.kind = &args_.kinds.at(layer.rope);
  layer.attention_norm = norm(args_.norm_before, "attention_norm", dim);
  layer.wq = linear("attention.wq", TensorSplit::kColumnwise, q_dim, dim, inner, args_.qkv_bias);
  layer.wk = linear("attention.wk", TensorSplit::kColumnwise, kv_dim, dim, inner, args_.qkv_bias);
  layer.wv = linear("attention.wv", TensorSplit::kColumnwise, kv_dim, dim, inner, args_.qkv_bias);
  layer.wo = linear("attention.wo", TensorSplit::kRowwise, dim, q_dim, residual, args_.attention_out_bias);
  layer.q_norm = norm(has_qk_norm, "attention.q_norm", is_whole ? q_dim : args_.head_dim);
  layer.k_norm = norm(has_qk_norm, "attention.k_norm", is_whole ? kv_dim : args_.head_dim);
  layer.attention_norm_after = norm(args_.norm_after, "attention_norm_after", dim);
  layer.ffn_norm = norm(args_.norm_before, "ffn_norm", dim);
  layer.w1 = linear("feed_forward.w1", TensorSplit::kColumnwise, hidden, dim, inner, args_.feed_forward_bias);
  layer.w2 = linear("feed_forward.w2", TensorSplit::kRowwise, dim, hidden, residual, args_.feed_forward_bias);
  layer.w3 = linear("feed_forward.w3", TensorSplit::kColumnwise, hidden, dim, residual, args_.feed_forward_bias);
  layer.ffn_norm_after = norm(args_.norm_after, "ffn_norm_after", dim);
  return layer;
}

// Grown as texts need them: published models allow 131,072 positions and more.
void Decoder::extend_rope_tables(std::int64_t positions) {
  constexpr std::int64_t kFirst = 8192;
  for (std::size_t i = 0; i < rope_.size(); ++i) {
    RopeTables& tables = rope_[i];
    if (!args_.kinds[i].rope || (tables.cos.defined() && tables.cos.size(0) >= positions && tables.cos.device() == device())) {
      continue;
    }
    const auto capacity = static_cast<std::int64_t>(std::bit_ceil(static_cast<std::uint64_t>(std::max(positions, kFirst))));
    const auto [cos, sin] =
        ops::rope_tables(args_.head_dim, std::min(capacity, args_.max_seq_len), *args_.kinds[i].rope, args_.max_seq_len);
    tables = {cos.to(device()), sin.to(device())};
  }
}

void Decoder::begin_forward(const Context& context) {
  extend_rope_tables(context.positions.defined() ? context.num_positions : context.first_position() + context.seq);
}

ops::TiedEmbedding Decoder::embed(const at::Tensor& tokens, const Context& /*context*/) {
  ops::TiedEmbedding embedding =
      args_.tied ? ops::tied_embedding(tokens, tok_embeddings_->weight(), compute_dtype())
                 : ops::TiedEmbedding{ops::embedding(tokens, tok_embeddings_->weight(), compute_dtype()), output_->weight()};
  if (args_.embedding_scale != 1) {
    embedding.rows = embedding.rows * args_.embedding_scale;
  }
  return embedding;
}

// x itself where there is no norm.
ops::Recomputable Decoder::norm(const Parameter* weight, const at::Tensor& x) const {
  if (weight == nullptr) {
    return x;
  }
  const at::Tensor& w = weight->tensor;
  return ops::rms_norm(x, args_.norm_offset == 0 ? w : w + args_.norm_offset, args_.norm_eps);
}

at::Tensor Decoder::run_layer(std::int64_t index, const at::Tensor& x, const Context& context) {
  const Layer& layer = layers_[index];
  const Block mixer = [&](const ops::Recomputable& input) { return attention(index, input, context); };
  const Block mlp = [&](const ops::Recomputable& input) { return feed_forward(layer, input); };
  const at::Tensor attended = norm(layer.attention_norm_after, run_block(norm(layer.attention_norm, x), context, mixer));
  const at::Tensor h = needed_tokens(index, x + attended, context);
  return h + norm(layer.ffn_norm_after, run_block(norm(layer.ffn_norm, h), context, mlp)).tensor;
}

at::Tensor Decoder::attention(std::int64_t index, const ops::Recomputable& x, const Context& context) const {
  const Layer& layer = layers_[index];
  const auto in_heads = [this](const at::Tensor& all) { return all.unflatten(-1, {-1, args_.head_dim}); };
  // Queries or keys [batch, seq, heads, head_dim].
  const auto project = [&](const Linear& linear, const Parameter* weight) {
    const at::Tensor all = linear(x);
    const at::Tensor normed = args_.qk_norm == QkNorm::kWhole ? in_heads(norm(weight, all)) : norm(weight, in_heads(all)).tensor;
    if (!layer.kind->rope) {
      return normed;
    }
    const RopeTables& tables = rope_[layer.rope];
    if (context.positions.defined()) {
      return ops::rotary_embedding_at(normed, tables.cos, tables.sin, context.positions, args_.rope_layout);
    }
    return ops::rotary_embedding(normed, tables.cos, tables.sin, context.document_starts, context.first_position(),
                                 args_.rope_layout);
  };
  at::Tensor query = project(*layer.wq, layer.q_norm);
  const at::Tensor key = project(*layer.wk, layer.k_norm), value = in_heads((*layer.wv)(x));
  if (args_.attention_scale != 0) {
    query = query * (args_.attention_scale * std::sqrt(static_cast<double>(args_.head_dim)));
  }
  return (*layer.wo)(attend(index, query, key, value, context, layer.kind->window));
}

at::Tensor Decoder::feed_forward(const Layer& layer, const ops::Recomputable& x) const {
  const at::Tensor gate = (*layer.w1)(x), up = (*layer.w3)(x);
  return (*layer.w2)(args_.gate == Gate::kSilu ? ops::swiglu(gate, up) : ops::Recomputable(ops::gelu_tanh(gate).tensor * up));
}

}  // namespace rhea
