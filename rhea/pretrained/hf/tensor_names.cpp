#include "rhea/pretrained/hf/tensor_names.h"

#include "rhea/models/moe_linear.h"

#include <ATen/ops/cat.h>
#include <fmt/format.h>

#include <array>
#include <map>
#include <utility>

namespace rhea {
namespace {

TensorRule rule_for(const Parameter& parameter, const HfFormat& format) {
  TensorRule rule{.ours = parameter.name, .shape = parameter.shape, .theirs = format.names.theirs(parameter.name)};
  const bool is_matrix_of_layer = parameter.name.starts_with(format.names.layers.ours) && parameter.shape.size() == 2;
  rule.transposed = format.transposes_linears && is_matrix_of_layer;
  rule.has_rope_order = is_rotated(parameter.name);
  rule.is_stacked = rule.theirs.find('*') != std::string::npos;
  return rule;
}

}  // namespace

std::string TensorRule::name_of_expert(std::int64_t expert) const {
  return std::string(theirs).replace(theirs.find('*'), 1, std::to_string(expert));
}

std::vector<TensorRule> tensor_rules(const Model& model, const HfFormat& format) {
  std::vector<TensorRule> rules;
  std::map<std::string, std::int64_t> rows;
  for (const Parameter& parameter : model.parameters()) {
    TensorRule& rule = rules.emplace_back(rule_for(parameter, format));
    if (format.interleaves_experts && is_of_experts(parameter.name)) {
      rule.interleaved_experts = moe_linears(model).back()->experts();
    }
    rule.first_row = rows[rule.theirs];
    rows[rule.theirs] += rule.shape.front();
  }
  for (TensorRule& rule : rules) {
    rule.their_rows = rows[rule.theirs];
  }
  return rules;
}

std::optional<int> half_of_fused_experts(std::string_view parameter) {
  if (parameter.ends_with(".moe.experts.w1.weight")) {
    return 0;
  }
  return parameter.ends_with(".moe.experts.w3.weight") ? std::optional(1) : std::nullopt;
}

std::vector<std::string> names_in_memory(std::string_view parameter, const HfFormat& format) {
  std::vector<std::string_view> tensors;
  if (half_of_fused_experts(parameter)) {
    tensors = {"experts.gate_up_proj"};
  } else if (parameter.ends_with(".moe.experts.w2.weight")) {
    tensors = {"experts.down_proj"};
  } else if (parameter.ends_with(".moe.router.weight")) {
    tensors = {"gate.weight", "router.weight"};
  }
  std::vector<std::string> names;
  for (const std::string_view tensor : tensors) {
    const std::int64_t layer = layer_in_name(parameter, format.names.layers.ours).value_or(0);
    for (const char* module : {"mlp", "block_sparse_moe", "feed_forward"}) {
      names.push_back(fmt::format("{}{}.{}.{}", format.names.layers.theirs, layer, module, tensor));
    }
  }
  return names;
}

bool is_rotated(std::string_view name) {
  return name.find(".attention.wq.") != std::string_view::npos || name.find(".attention.wk.") != std::string_view::npos ||
         name.find(".attention.q_norm.") != std::string_view::npos || name.find(".attention.k_norm.") != std::string_view::npos;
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

std::string common_name(std::string_view in_file, const HfFormat& format) {
  constexpr std::array<std::pair<std::string_view, std::string_view>, 5> kPrefixes = {{
      {"model.language_model.", "model."},
      {"model.text_model.", "model."},
      {"language_model.model.", "model."},
      {"language_model.", ""},
      {"model.vision_tower.", "vision_tower."},
  }};
  for (const auto& [prefix, common] : kPrefixes) {
    if (in_file.starts_with(prefix)) {
      return std::string(common) += in_file.substr(prefix.size());
    }
  }
  std::string in_body = fmt::format("{}{}", format.body_prefix, in_file);
  if (in_body.starts_with(format.names.layers.theirs) || !format.names.ours(in_body).empty()) {
    return in_body;
  }
  return std::string(in_file);
}

std::string multimodal_name(std::string name, const HfFormat& format) {
  if (name.starts_with(format.body_prefix)) {
    name.insert(format.body_prefix.size(), format.decoder_module);
  }
  return name;
}

bool is_skipped(std::string_view name, const HfFormat& format, const ModelArgs& args) {
  const bool is_needless = name.ends_with(".rotary_emb.inv_freq") || name.starts_with("vision_tower.") ||
                           name.starts_with("mtp.") || name.find("multi_modal_projector.") != std::string_view::npos;
  return is_needless || (format.is_unused != nullptr && format.is_unused(name, args));
}

bool is_of_encoder(std::string_view name, const HfFormat& format, const ModelArgs& args) {
  return !name.starts_with(format.names.layers.theirs) && !name.starts_with("mtp.") && is_skipped(name, format, args);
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
