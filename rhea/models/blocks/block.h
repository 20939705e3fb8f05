// The blocks that a Decoder's layers are made of. Each maps x [batch, seq, dim] to the same shape.
#pragma once

#include "rhea/models/decoder.h"
#include "rhea/ops/recurrent/segments.h"

#include <initializer_list>
#include <string>
#include <vector>

namespace rhea {

// RMSNorm, or the identity where a family has none.
struct RmsNorm {
  const Parameter* weight = nullptr;
  double offset = 0, eps = 0;

  ops::Recomputable operator()(const at::Tensor& x) const;
};

// Adds the parameters of one layer to a Decoder.
class LayerBuilder {
 public:
  LayerBuilder(Decoder& decoder, std::int64_t layer);

  // Returns a builder whose names have no layer prefix.
  [[nodiscard]] LayerBuilder unprefixed() const;

  [[nodiscard]] const DecoderArgs& args() const { return decoder_->args(); }
  [[nodiscard]] std::int64_t layer() const { return layer_; }
  [[nodiscard]] const LayerKind& kind() const { return args().kind(layer_); }
  [[nodiscard]] const RopeTables& rope_tables() const { return decoder_->rope_[args().kind_index(layer_)]; }

  [[nodiscard]] static Initializer inner_init();
  [[nodiscard]] Initializer residual_init() const;  // smaller in deeper layers

  [[nodiscard]] Parameter& parameter(const std::string& name, std::vector<std::int64_t> shape, Initializer init) const;
  [[nodiscard]] const Linear& linear(const std::string& name, TensorSplit split, std::int64_t out, std::int64_t in,
                                     Initializer init, bool has_bias = false) const;
  [[nodiscard]] RmsNorm norm(const std::string& name, std::int64_t size, bool exists = true) const;
  [[nodiscard]] Experts& experts() const { return decoder_->experts_.emplace_back(); }
  [[nodiscard]] RouterStatistics& router_statistics() const;

  [[nodiscard]] const MoeLinear& moe_linear(const std::string& name, std::vector<Parameter*> parts,
                                            bool has_biases = false) const;
  [[nodiscard]] const MoeSplit& moe_split() const { return *decoder_->moe_split_; }

 private:
  Decoder* decoder_;
  std::int64_t layer_;
  std::string prefix_;
};

// Applies layers to the same input, fused where they allow it. Skips null pointers.
std::vector<at::Tensor> apply_linears(const ops::Recomputable& x, std::initializer_list<const Linear*> layers);

// Applies RoPE at the positions of a forward pass. `heads` are queries or keys, [batch, seq, heads, head_dim].
at::Tensor rotate_heads(const at::Tensor& heads, const RopeTables& tables, ops::RopeLayout layout, const Model::Context& context);

using DecoderBlock = std::function<at::Tensor(const ops::Recomputable& x, const Model::Context& context)>;

// Token mixers.
DecoderBlock build_attention(const LayerBuilder& builder);
DecoderBlock build_short_conv(const LayerBuilder& builder);
DecoderBlock build_delta_net(const LayerBuilder& builder);

// Returns activation(gate) * up.
ops::Recomputable apply_gate(Gate activation, const at::Tensor& gate, const at::Tensor& up);

// Feed-forward blocks.
DecoderBlock build_mlp(const LayerBuilder& builder);
DecoderBlock build_moe(const LayerBuilder& builder);

DecoderBlock build_latent_attention(const LayerBuilder& builder);
DecoderBlock build_named_mlp(const LayerBuilder& builder, const std::string& name, std::int64_t hidden_dim);

// Returns the segments of a pass, with each sequence's state under `key` during inference.
ops::Segments segments_of(const Model::Context& context, std::int64_t key);

// Returns the initialization with which a norm's gain is 1.
Initializer norm_init(const DecoderArgs& args);

}  // namespace rhea
