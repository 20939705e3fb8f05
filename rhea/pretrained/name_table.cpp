#include "rhea/pretrained/name_table.h"

#include "rhea/core/text.h"

#include <fmt/format.h>

#include <utility>

namespace rhea {
namespace {

using NameSide = std::string_view TensorName::*;

std::string translate(std::string_view name, const TensorNames& table, NameSide from, NameSide to) {
  std::string prefix;
  if (const auto layer = layer_in_name(name, table.layers.*from)) {
    prefix = fmt::format("{}{}.", table.layers.*to, *layer);
    name.remove_prefix(name.find('.', (table.layers.*from).size()) + 1);
  }
  const std::string_view without_suffix = name.substr(0, name.rfind('.'));
  for (const TensorName& part : table.parts) {
    if (part.*from == name || part.*from == without_suffix) {
      return fmt::format("{}{}{}", prefix, part.*to, name.substr((part.*from).size()));
    }
  }
  return {};
}

}  // namespace

std::string TensorNames::theirs(std::string_view ours) const {
  return translate(ours, *this, &TensorName::ours, &TensorName::theirs);
}

std::string TensorNames::ours(std::string_view theirs) const {
  return translate(theirs, *this, &TensorName::theirs, &TensorName::ours);
}

TensorNames hf_decoder_names(std::vector<TensorName> own) {
  const std::vector<TensorName> common = {
      {"tok_embeddings.weight", "model.embed_tokens.weight"},
      {"norm.weight", "model.norm.weight"},
      {"output.weight", "lm_head.weight"},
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
      {"ffn_norm", "post_attention_layernorm"},
      {"ffn_norm_after", "post_feedforward_layernorm"},
      {"moe.router", "mlp.gate"},
      {"moe.experts.w1", "mlp.experts.*.gate_proj"},
      {"moe.experts.w2", "mlp.experts.*.down_proj"},
      {"moe.experts.w3", "mlp.experts.*.up_proj"},
      {"moe.experts", "mlp.experts"},
      {"moe.gate", "mlp.gate.weight"},
  };
  own.insert(own.end(), common.begin(), common.end());
  return {.layers = {"layers.", "model.layers."}, .parts = std::move(own)};
}

TensorNames gguf_decoder_names(std::vector<TensorName> own) {
  const std::vector<TensorName> common = {
      {"tok_embeddings", "token_embd"},
      {"norm", "output_norm"},
      {"output", "output"},
      {"attention_norm", "attn_norm"},
      {"attention.wq", "attn_q"},
      {"attention.wk", "attn_k"},
      {"attention.wv", "attn_v"},
      {"attention.wo", "attn_output"},
      {"attention.q_norm", "attn_q_norm"},
      {"attention.k_norm", "attn_k_norm"},
      {"attention_norm_after", "post_attention_norm"},
      {"ffn_norm", "ffn_norm"},
      {"feed_forward.w1", "ffn_gate"},
      {"feed_forward.w2", "ffn_down"},
      {"feed_forward.w3", "ffn_up"},
      {"ffn_norm_after", "post_ffw_norm"},
      {"moe.router", "ffn_gate_inp"},
      {"moe.experts.w1", "ffn_gate_exps"},
      {"moe.experts.w2", "ffn_down_exps"},
      {"moe.experts.w3", "ffn_up_exps"},
  };
  own.insert(own.end(), common.begin(), common.end());
  return {.layers = {"layers.", "blk."}, .parts = std::move(own)};
}

std::optional<std::int64_t> layer_in_name(std::string_view name, std::string_view layers) {
  const std::size_t end = name.find('.', layers.size());
  if (!name.starts_with(layers) || end == std::string_view::npos) {
    return std::nullopt;
  }
  const auto layer = parse_number<std::int64_t>(name.substr(layers.size(), end - layers.size()));
  return layer && *layer >= 0 ? layer : std::nullopt;
}

}  // namespace rhea
