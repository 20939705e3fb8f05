// The gated short convolution of LFM2: out_proj(C conv(B x)), with B, C and x from one projection.
#include "rhea/models/blocks/block.h"
#include "rhea/ops/recurrent/causal_conv.h"

#include <ATen/TensorOperators.h>

#include <cmath>

namespace rhea {

DecoderBlock build_short_conv(const LayerBuilder& builder) {
  const std::int64_t dim = builder.args().dim, taps = builder.args().conv_taps;
  const Linear& in_proj = builder.linear("short_conv.in_proj", TensorSplit::kNone, 3 * dim, dim, LayerBuilder::inner_init());
  const Parameter& conv =
      builder.parameter("short_conv.conv.weight", {dim, 1, taps}, Initializer::uniform(1 / std::sqrt(static_cast<double>(taps))));
  const Linear& out_proj = builder.linear("short_conv.out_proj", TensorSplit::kNone, dim, dim, builder.residual_init());
  return [&in_proj, &conv, &out_proj, key = 2 * builder.layer()](const ops::Recomputable& x, const Model::Context& context) {
    const std::vector<at::Tensor> bcx = in_proj(x).chunk(3, -1);
    const at::Tensor mixed =
        ops::causal_conv(bcx[0] * bcx[2], conv.tensor, segments_of(context, key), ops::ConvActivation::kNone);
    return out_proj(bcx[1] * mixed);
  };
}

}  // namespace rhea
