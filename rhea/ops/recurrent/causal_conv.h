// A causal depthwise convolution over tokens, as in LFM2 and Qwen3.5.
#pragma once

#include "rhea/ops/gradient.h"
#include "rhea/ops/recurrent/segments.h"

namespace rhea::ops {

enum class ConvActivation { kNone, kSilu };

// x [batch, seq, channels]; weight [channels, 1, taps], whose last tap multiplies the current token. Returns x's shape and dtype,
// computed in fp32. No token sees another segment. A segment's state is its last inputs [at most taps - 1, channels].
Recomputable causal_conv(const at::Tensor& x, const at::Tensor& weight, const Segments& segments, ConvActivation activation);

}  // namespace rhea::ops
