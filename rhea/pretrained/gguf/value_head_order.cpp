#include "rhea/pretrained/gguf/value_head_order.h"

#include <ATen/TensorOperators.h>
#include <ATen/ops/arange.h>
#include <ATen/ops/cat.h>
#include <fmt/format.h>

namespace rhea {

IndexOrder value_head_order(std::string_view name, const ops::DeltaHeads& heads, bool to_tiled) {
  const auto is = [name](std::string_view part) {
    return name.find(fmt::format(".delta_net.{}", part)) != std::string_view::npos;
  };
  if (heads.tiled == to_tiled || heads.key_heads == heads.value_heads || !is("") || is("head_gain")) {
    return {};
  }
  const bool follows_keys = is("in_proj_qkv") || is("conv");
  const std::int64_t size = follows_keys || is("in_proj_z") || is("out_proj") ? heads.value_dim : 1;
  const std::int64_t first = follows_keys ? 2 * heads.key_width() : 0, outer = heads.tiled ? heads.group_size() : heads.key_heads;
  const at::Tensor swapped = at::arange(heads.value_heads * size, at::kLong).view({outer, -1, size}).transpose(0, 1).flatten();
  return {.dim = is("out_proj") ? 1 : 0, .index = at::cat({at::arange(first, at::kLong), swapped + first})};
}

IndexOrder fused_head_order(std::string_view name_in_file, const ModelArgs& args) {
  const auto is = [name_in_file](std::string_view part) { return name_in_file.find(part) != std::string_view::npos; };
  const bool has_keys = is(".in_proj_qkvz") || is(".ssm_in.");
  const auto* decoder = std::get_if<DecoderArgs>(&args);
  if (decoder == nullptr || decoder->delta_net.key_heads == 0 || !(has_keys || is(".in_proj_ba") || is(".ssm_ba."))) {
    return {};
  }
  const ops::DeltaHeads& heads = decoder->delta_net;
  const std::vector<std::int64_t> widths =
      has_keys ? std::vector{heads.key_width(), heads.key_width(), heads.value_width(), heads.value_width()}
               : std::vector{heads.value_heads, heads.value_heads};
  std::vector<at::Tensor> parts;
  std::int64_t first = 0;
  for (const std::int64_t width : widths) {
    parts.push_back(at::arange(first, first + width, at::kLong).view({heads.key_heads, -1}));
    first += width;
  }
  return {.index = at::cat(parts, 1).flatten()};
}

}  // namespace rhea
