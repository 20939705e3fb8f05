#include "rhea/models/decoder.h"

#include "rhea/models/blocks/block.h"
#include "rhea/models/blocks/handover.h"
#include "rhea/models/blocks/per_layer_embedding.h"
#include "rhea/models/moe_split.h"

#include <ATen/TensorOperators.h>

#include <algorithm>
#include <bit>
#include <cmath>

namespace rhea {
namespace {

DecoderBlock build_mixer(const LayerBuilder& builder) {
  switch (builder.kind().mixer) {
    case Mixer::kShortConv: return build_short_conv(builder);
    case Mixer::kDeltaNet: return build_delta_net(builder);
    default: return builder.args().latent.kv_rank > 0 ? build_latent_attention(builder) : build_attention(builder);
  }
}

DecoderBlock build_feed_forward(const LayerBuilder& builder) {
  return builder.args().has_experts(builder.kind()) ? build_moe(builder) : build_mlp(builder);
}

bool has_norm_before_feed_forward(const LayerBuilder& builder) {
  const DecoderArgs& args = builder.args();
  return args.norm_before && !(args.has_experts(builder.kind()) && args.moe.shared == SharedExpert::kOwnNorms);
}

}  // namespace

// A block with the norms around it.
struct ResidualBranch {
  ResidualBranch(const LayerBuilder& builder, const std::string& name, DecoderBlock (*build)(const LayerBuilder&),
                 bool has_norm_before)
      : norm_before(builder.norm(name + "_norm", builder.args().dim, has_norm_before)),
        block(build(builder)),
        norm_after(builder.norm(name + "_norm_after", builder.args().dim, builder.args().norm_after)) {}

  RmsNorm norm_before;
  DecoderBlock block;
  RmsNorm norm_after;
};

struct Decoder::Layer {
  explicit Layer(const LayerBuilder& builder)
      : mixer(builder, "attention", build_mixer, builder.args().norm_before),
        feed_forward(builder, "ffn", build_feed_forward, has_norm_before_feed_forward(builder)) {
    if (builder.args().per_layer_dim > 0) {
      per_layer.emplace(builder);
    }
    if (builder.args().layer_scale) {
      scale = &builder.parameter("output_scale.weight", {1}, Initializer::ones());
    }
  }

  ResidualBranch mixer, feed_forward;
  std::optional<PerLayerEmbedding> per_layer;
  const Parameter* scale = nullptr;
};

Decoder::Decoder(const DecoderArgs& args)
    : Model(decoder_shape(args)), args_(args), rope_(args.kinds.size()), moe_split_(std::make_shared<MoeSplit>()) {
  // The head's std is dim^-1/2, cut at three of them. A tied table is initialized as a head: N(0, 1) would make logits of std
  // sqrt(dim).
  const auto head_init = Initializer::truncated_normal(1.0 / std::sqrt(static_cast<double>(args.dim)), 3.0);
  begin_unit(0);
  tok_embeddings_ =
      &add_parameter("tok_embeddings.weight", {args.vocab_size, args.dim}, args.tied ? head_init : Initializer::normal(1.0));
  for (std::int64_t i = 0; i < args.layers; ++i) {
    begin_unit(i + 1);
    layers_.push_back(std::make_shared<const Layer>(LayerBuilder(*this, i)));
  }
  begin_unit(args.layers + 1);
  norm_ = &add_parameter("norm.weight", {args.dim}, norm_init(args));
  output_ = args.tied ? tok_embeddings_ : &add_parameter("output.weight", {args.vocab_size, args.dim}, head_init);
  output_->logit_softcap = args.logit_softcap;
  begin_unit(std::nullopt);
}

std::string Decoder::why_unsupported(Parallelism kind) const {
  if (typeid(*this) != typeid(Decoder)) {
    return Model::why_unsupported(kind);
  }
  if (shape().is_recurrent && kind != Parallelism::kPipeline) {
    return "it has recurrent layers";
  }
  if (args_.per_layer_dim > 0 || std::ranges::any_of(args_.kinds, &LayerKind::shares_kv)) {
    return "its layers share embeddings or keys and values";
  }
  if (kind != Parallelism::kTensor) {
    return "";
  }
  if (args_.logit_softcap > 0 || std::ranges::any_of(args_.kinds, [](const LayerKind& layer) { return layer.kv_heads > 0; })) {
    return "it caps its logits or has different heads in different layers";
  }
  if (args_.moe.shared == SharedExpert::kOwnNorms) {
    return "it normalizes the output of its experts";
  }
  return args_.qk_norm == QkNorm::kWhole ? "it normalizes queries and keys over all heads" : "";
}

// Grown as texts need them: published models allow 131,072 positions and more.
void Decoder::extend_rope_tables(std::int64_t positions) {
  constexpr std::int64_t kFirst = 8192;
  for (std::size_t i = 0; i < rope_.size(); ++i) {
    RopeTables& tables = rope_[i];
    const LayerKind& kind = args_.kinds[i];
    if (!kind.rope || (tables.cos.defined() && tables.cos.size(0) >= positions && tables.cos.device() == device())) {
      continue;
    }
    const auto capacity = static_cast<std::int64_t>(std::bit_ceil(static_cast<std::uint64_t>(std::max(positions, kFirst))));
    const auto [cos, sin] =
        ops::rope_tables(args_.head_dim_of(kind), std::min(capacity, args_.max_seq_len), *kind.rope, args_.max_seq_len);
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

at::Tensor Decoder::run_layer(std::int64_t index, const at::Tensor& x, const Context& context) {
  const auto add_branch = [&](const at::Tensor& input, const ResidualBranch& branch) {
    const Block block = [&](const ops::Recomputable& normed) { return branch.block(normed, context); };
    return input.add(branch.norm_after(run_block(branch.norm_before(input), context, block)).tensor, args_.residual_scale);
  };
  const Layer& layer = *layers_[index];
  at::Tensor h = needed_tokens(index, add_branch(x, layer.mixer), context);
  h = add_branch(h, layer.feed_forward);
  if (layer.per_layer) {
    h = h + (*layer.per_layer)(h, needed_tokens(index, layer.per_layer->embed(x, context), context));
  }
  if (layer.scale != nullptr) {
    h = h * layer.scale->tensor.to(h.scalar_type());
  }
  return context.handover->publish(h);
}

// The head is linear, so dividing its input divides the logits.
at::Tensor Decoder::final_norm(const at::Tensor& x) const {
  const at::Tensor normed = RmsNorm{.weight = norm_, .offset = args_.norm_offset, .eps = args_.norm_eps}(x);
  return args_.logits_divisor == 1 ? normed : normed / args_.logits_divisor;
}

}  // namespace rhea
