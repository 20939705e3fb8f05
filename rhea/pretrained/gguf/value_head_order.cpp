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

}  // namespace rhea
