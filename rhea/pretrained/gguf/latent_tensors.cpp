#include "rhea/pretrained/gguf/latent_tensors.h"

#include <ATen/ops/cat.h>

namespace rhea {

std::array<at::Tensor, 2> split_latent_expansion(const at::Tensor& matrix, const DecoderArgs& args) {
  const at::Tensor heads = matrix.unflatten(0, {args.heads, -1});
  const auto halves = heads.split_with_sizes({heads.size(1) - args.latent.value_dim, args.latent.value_dim}, 1);
  return {halves[0].transpose(1, 2), halves[1]};
}

at::Tensor join_latent_expansion(const at::Tensor& keys, const at::Tensor& values) {
  const bool fit = keys.dim() == 3 && values.dim() == 3 && keys.size(0) == values.size(0) && keys.size(1) == values.size(2);
  return fit ? at::cat({keys.transpose(1, 2), values}, 1).flatten(0, 1) : at::Tensor();
}

}  // namespace rhea
