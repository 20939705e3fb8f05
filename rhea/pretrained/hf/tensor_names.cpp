#include "rhea/pretrained/hf/tensor_names.h"

#include "rhea/pretrained/families/families.h"

#include <ATen/ops/cat.h>
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <map>
#include <utility>

namespace rhea {
namespace {

using Names = std::pair<std::string_view, std::string_view>;  // ours, theirs

constexpr std::array<Names, 6> kOutside = {{
    {"tok_embeddings.weight", "model.embed_tokens.weight"},
    {"norm.weight", "model.norm.weight"},
    {"output.weight", "lm_head.weight"},
    {"per_layer_embeddings.weight", "model.embed_tokens_per_layer.weight"},
    {"per_layer_model_projection.weight", "model.per_layer_model_projection.weight"},
    {"per_layer_norm.weight", "model.per_layer_projection_norm.weight"},
}};

constexpr std::array<Names, 30> kInLayers = {{
    {"attention.wq", "self_attn.q_proj"},
    {"attention.wk", "self_attn.k_proj"},
    {"attention.wv", "self_attn.v_proj"},
    {"attention.wo", "self_attn.o_proj"},
    {"attention.q_norm", "self_attn.q_norm"},
    {"attention.k_norm", "self_attn.k_norm"},
    {"feed_forward.w1", "mlp.gate_proj"},
    {"feed_forward.w2", "mlp.down_proj"},
    {"feed_forward.w3", "mlp.up_proj"},
    {"attention_norm", "input_layernorm"},
    {"attention_norm_after", "post_attention_layernorm"},
    {"ffn_norm", "pre_feedforward_layernorm"},
    {"ffn_norm_after", "post_feedforward_layernorm"},
    {"short_conv.in_proj", "conv.in_proj"},
    {"short_conv.conv", "conv.conv"},
    {"short_conv.out_proj", "conv.out_proj"},
    {"delta_net.in_proj_qkv", "linear_attn.in_proj_qkv"},
    {"delta_net.in_proj_z", "linear_attn.in_proj_z"},
    {"delta_net.in_proj_b", "linear_attn.in_proj_b"},
    {"delta_net.in_proj_a", "linear_attn.in_proj_a"},
    {"delta_net.conv", "linear_attn.conv1d"},
    {"delta_net.head_gain", "linear_attn.norm"},
    {"delta_net.out_proj", "linear_attn.out_proj"},
    {"per_layer.gate", "per_layer_input_gate"},
    {"per_layer.projection", "per_layer_projection"},
    {"per_layer.norm", "post_per_layer_input_norm"},
    {"moe.router", "mlp.gate"},
    {"moe.experts.w1", "mlp.experts.*.gate_proj"},
    {"moe.experts.w2", "mlp.experts.*.down_proj"},
    {"moe.experts.w3", "mlp.experts.*.up_proj"},
}};

constexpr std::array<Names, 3> kWithoutSuffix = {{
    {"delta_net.dt", "linear_attn.dt_bias"},
    {"delta_net.log_rate", "linear_attn.A_log"},
    {"output_scale", "layer_scalar"},
}};

constexpr std::array<Names, 9> kLfm2 = {{
    {"norm.weight", "model.embedding_norm.weight"},
    {"attention_norm", "operator_norm"},
    {"attention.wo", "self_attn.out_proj"},
    {"attention.q_norm", "self_attn.q_layernorm"},
    {"attention.k_norm", "self_attn.k_layernorm"},
    {"ffn_norm", "ffn_norm"},
    {"feed_forward.w1", "feed_forward.w1"},
    {"feed_forward.w2", "feed_forward.w2"},
    {"feed_forward.w3", "feed_forward.w3"},
}};

constexpr std::array<Names, 4> kMixtral = {{
    {"moe.router", "block_sparse_moe.gate"},
    {"moe.experts.w1", "block_sparse_moe.experts.*.w1"},
    {"moe.experts.w2", "block_sparse_moe.experts.*.w2"},
    {"moe.experts.w3", "block_sparse_moe.experts.*.w3"},
}};

constexpr std::array<Names, 3> kGranite4 = {{
    {"feed_forward.w1", "shared_mlp.input_linear"},
    {"feed_forward.w2", "shared_mlp.output_linear"},
    {"feed_forward.w3", "shared_mlp.input_linear"},
}};

// Theirs hold the rows of ours in this order.
constexpr std::array<Names, 5> kFused = {{
    {"attention.wq", "self_attn.qkv_proj"},
    {"attention.wk", "self_attn.qkv_proj"},
    {"attention.wv", "self_attn.qkv_proj"},
    {"feed_forward.w1", "mlp.gate_up_proj"},
    {"feed_forward.w3", "mlp.gate_up_proj"},
}};

constexpr std::array<std::string_view, 4> kRotated = {"attention.wq", "attention.wk", "attention.q_norm", "attention.k_norm"};

template <std::size_t size>
std::string_view translated(const std::array<Names, size>& table, std::string_view ours) {
  const auto* found = std::ranges::find(table, ours, &Names::first);
  return found == table.end() ? std::string_view() : found->second;
}

struct Style {
  Fusion fusion;
  DecoderFamily family;
  bool has_norms_after;  // else "post_attention_layernorm" is the norm before the feed-forward part
};

// Returns the name where this style differs from the common one.
std::string_view exceptional_name(std::string_view part, const Style& style) {
  if (style.fusion != Fusion::kNone) {
    return style.fusion == Fusion::kPhi3 ? translated(kFused, part) : translated(kGranite4, part);
  }
  if (style.family == DecoderFamily::kLfm2) {
    return translated(kLfm2, part);
  }
  return style.family == DecoderFamily::kMixtral ? translated(kMixtral, part) : std::string_view();
}

// Empty: published models have nothing like it.
std::string name_in_layer(std::string_view part, std::string_view suffix, const Style& style) {
  std::string_view theirs = exceptional_name(part, style);
  if (theirs.empty()) {
    theirs = part == "ffn_norm" && !style.has_norms_after ? "post_attention_layernorm" : translated(kInLayers, part);
  }
  return theirs.empty() ? std::string(translated(kWithoutSuffix, part)) : fmt::format("{}{}", theirs, suffix);
}

TensorRule decoder_rule(const Parameter& parameter, const Style& style) {
  TensorRule rule{.ours = parameter.name, .shape = parameter.shape};
  const std::string_view name = parameter.name;
  if (!name.starts_with("layers.")) {
    const std::string_view exceptional = exceptional_name(name, style);
    rule.theirs = exceptional.empty() ? translated(kOutside, name) : exceptional;
    return rule;
  }
  // "layers.0." "attention.wq" ".weight"
  const std::size_t begin = name.find('.', 7) + 1, end = name.rfind('.');
  const std::string_view part = name.substr(begin, end - begin);
  const std::string theirs = name_in_layer(part, name.substr(end), style);
  if (!theirs.empty()) {
    rule.theirs = fmt::format("model.{}{}", name.substr(0, begin), theirs);
  }
  rule.has_rope_order = std::ranges::find(kRotated, part) != kRotated.end();
  rule.is_stacked = theirs.find('*') != std::string::npos;
  return rule;
}

// Names are the same under "transformer."; the matrices of the layers are [in, out].
TensorRule gpt2_rule(const Parameter& parameter) {
  const bool is_matrix_of_layer = parameter.name.starts_with("h.") && parameter.shape.size() == 2;
  return {.ours = parameter.name,
          .shape = parameter.shape,
          .theirs = "transformer." + parameter.name,
          .transposed = is_matrix_of_layer};
}

}  // namespace

std::string TensorRule::name_of_expert(std::int64_t expert) const {
  return std::string(theirs).replace(theirs.find('*'), 1, std::to_string(expert));
}

std::vector<TensorRule> tensor_rules(const Model& model, Fusion fusion) {
  const auto& parameters = model.parameters();
  const bool is_gpt2 = parameters.front().name == "wte.weight";
  const auto* decoder = dynamic_cast<const Decoder*>(&model);
  const Style style{fusion, decoder != nullptr ? decoder_family(decoder->args()) : DecoderFamily::kOther,
                    std::ranges::find(parameters, "layers.0.ffn_norm_after.weight", &Parameter::name) != parameters.end()};
  std::vector<TensorRule> rules;
  std::map<std::string, std::int64_t> rows;
  for (const Parameter& parameter : parameters) {
    TensorRule& rule = rules.emplace_back(is_gpt2 ? gpt2_rule(parameter) : decoder_rule(parameter, style));
    rule.first_row = rows[rule.theirs];
    rows[rule.theirs] += rule.shape.front();
  }
  for (TensorRule& rule : rules) {
    rule.their_rows = rows[rule.theirs];
  }
  return rules;
}

at::Tensor part_of(const at::Tensor& theirs, const TensorRule& rule) {
  if (theirs.dim() != std::ssize(rule.shape)) {
    return theirs;
  }
  if (rule.transposed) {
    return theirs.t().contiguous();
  }
  const bool has_more = rule.their_rows > rule.shape.front() && theirs.size(0) == rule.their_rows;
  return has_more ? theirs.narrow(0, rule.first_row, rule.shape.front()) : theirs;
}

std::string common_name(std::string_view in_file) {
  constexpr std::array<Names, 11> kPrefixes = {{
      {"model.language_model.", "model."},
      {"language_model.model.", "model."},
      {"language_model.", ""},
      {"layers.", "model.layers."},
      {"embed_tokens.", "model.embed_tokens."},
      {"norm.", "model.norm."},
      {"h.", "transformer.h."},
      {"wte.", "transformer.wte."},
      {"wpe.", "transformer.wpe."},
      {"ln_f.", "transformer.ln_f."},
      {"model.vision_tower.", "vision_tower."},
  }};
  for (const auto& [prefix, common] : kPrefixes) {
    if (in_file.starts_with(prefix)) {
      return std::string(common) += in_file.substr(prefix.size());
    }
  }
  return std::string(in_file);
}

bool is_needless(std::string_view name) {
  constexpr std::array<std::string_view, 6> kOtherParts = {"vision_tower.",       "model.visual.",      "model.audio_tower.",
                                                           "model.embed_vision.", "model.embed_audio.", "mtp."};
  return name.ends_with(".rotary_emb.inv_freq") || name.ends_with(".attn.masked_bias") ||
         (name.starts_with("transformer.h.") && name.ends_with(".attn.bias")) ||
         std::ranges::any_of(kOtherParts, [name](std::string_view part) { return name.starts_with(part); }) ||
         name.find("multi_modal_projector.") != std::string_view::npos;
}

at::Tensor change_rope_layout(const at::Tensor& rows, std::int64_t head_dim, std::int64_t rotated, ops::RopeLayout to) {
  const at::Tensor heads = rows.unflatten(0, {-1, head_dim});
  const std::int64_t pairs = (rotated > 0 ? rotated : head_dim) / 2;
  const at::Tensor turned = heads.narrow(1, 0, 2 * pairs);
  const at::Tensor reordered = to == ops::RopeLayout::kHalves ? turned.unflatten(1, {pairs, 2}) : turned.unflatten(1, {2, pairs});
  const at::Tensor rest = heads.narrow(1, 2 * pairs, head_dim - 2 * pairs);
  return at::cat({reordered.transpose(1, 2).flatten(1, 2), rest}, 1).flatten(0, 1);
}

}  // namespace rhea
