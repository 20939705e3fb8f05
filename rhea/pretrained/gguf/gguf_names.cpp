#include "rhea/pretrained/gguf/gguf_names.h"

#include "rhea/core/error.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <span>
#include <utility>

namespace rhea {
namespace {

struct GgufName {
  std::string_view ours, theirs;  // without ".weight" or ".bias"
};

// Of Decoder.
constexpr GgufName kWhole[] = {
    {"tok_embeddings", "token_embd"},
    {"norm", "output_norm"},
    {"output", "output"},
    {"per_layer_embeddings", "per_layer_token_embd"},
    {"per_layer_model_projection", "per_layer_model_proj"},
    {"per_layer_norm", "per_layer_proj_norm"},
};
constexpr GgufName kOfLayer[] = {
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
    {"short_conv.in_proj", "shortconv.in_proj"},
    {"short_conv.conv", "shortconv.conv"},
    {"short_conv.out_proj", "shortconv.out_proj"},
    {"delta_net.in_proj_qkv", "attn_qkv"},
    {"delta_net.in_proj_z", "attn_gate"},
    {"delta_net.in_proj_b", "ssm_beta"},
    {"delta_net.in_proj_a", "ssm_alpha"},
    {"delta_net.conv", "ssm_conv1d"},
    {"delta_net.dt", "ssm_dt"},
    {"delta_net.log_rate", "ssm_a"},
    {"delta_net.head_gain", "ssm_norm"},
    {"delta_net.out_proj", "ssm_out"},
    {"per_layer.gate", "inp_gate"},
    {"per_layer.projection", "proj"},
    {"per_layer.norm", "post_norm"},
    {"output_scale", "layer_output_scale"},
    {"moe.router", "ffn_gate_inp"},
    {"moe.experts.w1", "ffn_gate_exps"},
    {"moe.experts.w2", "ffn_down_exps"},
    {"moe.experts.w3", "ffn_up_exps"},
};

// Endings of names that one architecture spells differently.
struct Spelling {
  std::string_view architecture, common, own;
};
constexpr std::array<Spelling, 3> kSpellings = {{
    {"lfm2", "output_norm.weight", "token_embd_norm.weight"},
    {"qwen35", ".ffn_norm.weight", ".post_attention_norm.weight"},
    {"qwen35", ".ssm_a.weight", ".ssm_a"},
}};

std::string respelled(std::string name, std::string_view architecture, std::string_view Spelling::* from,
                      std::string_view Spelling::* to) {
  for (const Spelling& spelling : kSpellings) {
    if (spelling.architecture == architecture && name.ends_with(spelling.*from)) {
      return name.substr(0, name.size() - (spelling.*from).size()).append(spelling.*to);
    }
  }
  return name;
}

// Of Gpt2.
constexpr GgufName kWholeGpt2[] = {{"wte", "token_embd"}, {"wpe", "position_embd"}, {"ln_f", "output_norm"}};
constexpr GgufName kOfGpt2Layer[] = {
    {"ln_1", "attn_norm"}, {"attn.c_attn", "attn_qkv"}, {"attn.c_proj", "attn_output"},
    {"ln_2", "ffn_norm"},  {"mlp.c_fc", "ffn_up"},      {"mlp.c_proj", "ffn_down"},
};

struct NameTables {
  std::string_view layer;
  std::span<const GgufName> whole, of_layer;
};
constexpr NameTables kDecoder = {"layers.", kWhole, kOfLayer}, kGpt2 = {"h.", kWholeGpt2, kOfGpt2Layer};
constexpr std::string_view kTheirLayer = "blk.";

// Replaces what stands between "<layer>N." and ".weight" or ".bias"; empty if that is not in the table.
std::string translate(std::string_view name, const NameTables& family, std::string_view layer, std::string_view other_layer,
                      std::string_view GgufName::* from, std::string_view GgufName::* to) {
  const std::size_t dot = name.rfind('.');
  if (dot == std::string_view::npos) {
    return {};
  }
  const std::string_view kind = name.substr(dot);
  std::string_view middle = name.substr(0, dot);
  std::string result;
  const bool is_of_layer = middle.starts_with(layer);
  if (is_of_layer) {
    const std::size_t end = middle.find('.', layer.size());
    const std::string_view number = middle.substr(layer.size(), end - layer.size());
    if (end == std::string_view::npos || number.empty() || number.find_first_not_of("0123456789") != std::string_view::npos) {
      return {};
    }
    result = fmt::format("{}{}.", other_layer, number);
    middle.remove_prefix(end + 1);
  }
  const std::span<const GgufName> table = is_of_layer ? family.of_layer : family.whole;
  const auto found = std::ranges::find(table, middle, from);
  return found == table.end() ? std::string() : fmt::format("{}{}{}", result, (*found).*to, kind);
}

}  // namespace

std::optional<std::string> name_from_gguf(std::string_view name, bool is_gpt2, std::string_view architecture) {
  const NameTables& family = is_gpt2 ? kGpt2 : kDecoder;
  const std::string common = respelled(std::string(name), architecture, &Spelling::own, &Spelling::common);
  std::string ours = translate(common, family, kTheirLayer, family.layer, &GgufName::theirs, &GgufName::ours);
  return ours.empty() ? std::nullopt : std::optional(std::move(ours));
}

std::string name_in_gguf(std::string_view name, std::string_view architecture) {
  for (const NameTables& family : {kDecoder, kGpt2}) {
    if (std::string theirs = translate(name, family, family.layer, kTheirLayer, &GgufName::ours, &GgufName::theirs);
        !theirs.empty()) {
      return respelled(std::move(theirs), architecture, &Spelling::common, &Spelling::own);
    }
  }
  fail("llama.cpp has no name for the parameter {}", name);
}

std::string whole_in_phi3(std::string name) {
  constexpr std::pair<std::string_view, std::string_view> kFused[] = {
      {".attn_q.", ".attn_qkv."}, {".attn_k.", ".attn_qkv."}, {".attn_v.", ".attn_qkv."}, {".ffn_gate.", ".ffn_up."}};
  for (const auto& [part, whole] : kFused) {
    if (const std::size_t at = name.find(part); at != std::string::npos) {
      return name.replace(at, part.size(), whole);
    }
  }
  return name;
}

}  // namespace rhea
