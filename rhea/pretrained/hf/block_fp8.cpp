#include "rhea/pretrained/hf/block_fp8.h"

#include "rhea/checkpoint/mapped_pages.h"
#include "rhea/core/error.h"

#include <ATen/ops/empty.h>

#include <algorithm>

namespace rhea {
namespace {

// One band of blocks at a time is in fp32.
void expand_matrix(const at::Tensor& values, const at::Tensor& scales, Fp8Block block, const at::Tensor& expanded) {
  const auto [rows, columns] = block;
  for (std::int64_t band = 0; band < scales.size(0); ++band) {
    const at::Tensor factors = scales[band].to(at::kFloat).repeat_interleave(columns).slice(0, 0, values.size(1));
    const auto rows_of = [&, size = rows](const at::Tensor& matrix) { return matrix.slice(0, band * size, (band + 1) * size); };
    rows_of(expanded).copy_(rows_of(values).to(at::kFloat).mul_(factors));
  }
}

}  // namespace

std::optional<Fp8Block> fp8_block_of(const JsonView& config) {
  const std::optional<JsonView> method = config.find("quantization_config");
  if (!method || !method->is_object() || method->string("quant_method", "") != "fp8") {
    return std::nullopt;
  }
  if (!method->has("weight_block_size")) {
    return Fp8Block{0, 0};
  }
  const std::vector<JsonView> sizes = (*method)["weight_block_size"].items();
  if (sizes.size() != 2) {
    (*method)["weight_block_size"].refuse("expected the rows and the columns of a block");
  }
  constexpr std::int64_t kLargest = 1 << 20;
  return Fp8Block{sizes[0].integer(1, kLargest), sizes[1].integer(1, kLargest)};
}

at::Tensor expand_fp8(std::string_view name, const at::Tensor& values, const at::Tensor& scales, Fp8Block block) {
  if (values.dim() < 2 || values.numel() == 0) {
    fail("{} has scales, but is no matrix", name);
  }
  const at::Tensor stack = values.view({-1, values.size(-2), values.size(-1)});
  if (block[0] == 0 || scales.numel() == stack.size(0)) {
    block = {stack.size(1), stack.size(2)};
  }
  const std::int64_t bands = (stack.size(1) + block[0] - 1) / block[0];
  const std::int64_t blocks = (stack.size(2) + block[1] - 1) / block[1];
  if (scales.numel() != stack.size(0) * bands * blocks) {
    fail("{} {} has the scales {}, which do not fit blocks of {} by {}", name, c10::str(values.sizes()), c10::str(scales.sizes()),
         block[0], block[1]);
  }
  const at::Tensor expanded = at::empty(stack.sizes(), at::kBFloat16);
  for (std::int64_t i = 0; i < stack.size(0); ++i) {
    expand_matrix(stack[i], scales.reshape({-1, bands, blocks})[i], block, expanded[i]);
  }
  PageUnmapper()(values);
  return expanded.view(values.sizes());
}

}  // namespace rhea
