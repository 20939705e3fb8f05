#include "rhea/ft/groups/int8_all_reduce.h"

#include <ATen/ops/cat.h>
#include <ATen/ops/constant_pad_nd.h>
#include <ATen/ops/zeros_like.h>

#include <limits>

namespace rhea {
namespace {

constexpr std::int64_t kValuesPerScale = 256;

// Turns [..., 256] floats into [..., 260] bytes: the values, then their scale.
at::Tensor encode_int8(const at::Tensor& blocks) {
  const at::Tensor scales = blocks.abs().amax(-1, /*keepdim=*/true).div(127).clamp_min(std::numeric_limits<float>::min());
  return at::cat({blocks.div(scales).round_().to(at::kChar), scales.view(at::kChar)}, -1);
}

at::Tensor decode_int8(const at::Tensor& bytes) {
  const at::Tensor scales = bytes.slice(-1, kValuesPerScale).view(at::kFloat);
  return bytes.narrow(-1, 0, kValuesPerScale).to(at::kFloat).mul_(scales);
}

// Returns [ranks, blocks, 256], padded with zeros.
at::Tensor blocks_by_rank(const at::Tensor& tensor, int ranks) {
  const std::int64_t unit = ranks * kValuesPerScale;
  const std::int64_t blocks = (tensor.numel() + unit - 1) / unit;
  return at::constant_pad_nd(tensor.flatten(), {0, (blocks * unit) - tensor.numel()}).view({ranks, blocks, kValuesPerScale});
}

}  // namespace

void all_reduce_in_int8(ProcessGroup& group, const std::vector<at::Tensor>& tensors) {
  std::vector<at::Tensor> summed = tensors;
  std::erase_if(summed, [](const at::Tensor& tensor) { return tensor.numel() == 0; });
  if (group.size() == 1 || summed.empty()) {
    return;
  }
  std::vector<at::Tensor> parts;
  std::vector<std::int64_t> blocks;
  for (const at::Tensor& tensor : summed) {
    parts.push_back(encode_int8(blocks_by_rank(tensor.cpu(), group.size())));
    blocks.push_back(parts.back().size(1));
  }
  const at::Tensor sent = at::cat(parts, 1);
  const at::Tensor received = at::zeros_like(sent);
  parts = received.split_with_sizes(blocks, 1);
  group.all_to_all(received.unbind(), sent.unbind()).wait();
  for (const at::Tensor& part : parts) {
    part[group.rank()].copy_(encode_int8(decode_int8(part).sum(0)));
  }
  group.all_gather({received}).wait();
  for (std::size_t i = 0; i < summed.size(); ++i) {
    summed[i].copy_(decode_int8(parts[i]).flatten().narrow(0, 0, summed[i].numel()).view(summed[i].sizes()));
  }
}

}  // namespace rhea
