#include "rhea/ops/recurrent/causal_conv.h"

#include "rhea/core/error.h"
#include "rhea/ops/cpu/elements.h"
#include "rhea/ops/cpu/task_queue.h"
#include "rhea/ops/device/host_copy.h"
#include "rhea/ops/gemm.h"
#include "rhea/ops/recurrent/recompute.h"
#include "rhea/ops/recurrent/vector_kernels.h"

#include <ATen/TensorOperators.h>
#include <ATen/ops/cat.h>
#include <ATen/ops/empty_like.h>
#include <ATen/ops/silu.h>
#include <ATen/ops/tensor.h>
#include <ATen/ops/where.h>
#include <ATen/ops/zeros_like.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>

namespace rhea::ops {
namespace {

// Threads take whole channels, so that no sum depends on their number.
constexpr std::int64_t kChannelBlock = 256;

// For each token, the number of tokens before it in its segment.
std::vector<std::int64_t> offsets_in_segments(const Segments& segments) {
  std::vector<std::int64_t> offsets;
  for (const Segment& segment : segments) {
    for (std::int64_t t = 0; t < segment.tokens; ++t) {
      offsets.push_back(t);
    }
  }
  return offsets;
}

cpu::Rows conv_rows(const at::Tensor& matrix, std::int64_t channel) {
  return {matrix.data_ptr<float>() + channel, matrix.stride(0)};
}

class Convolution {
 public:
  Convolution(const at::Tensor& x, const at::Tensor& weight, const Segments& segments, ConvActivation activation)
      : x_(x.detach().flatten(0, 1)),
        taps_(weight.detach().squeeze(1).flip(1).t().to(at::kFloat).contiguous()),
        offsets_(offsets_in_segments(segments)),
        has_silu_(activation == ConvActivation::kSilu) {}

  [[nodiscard]] at::Tensor forward() const {
    const WorkScope scope(Work::kActivation, [&] { return bytes_of(x_, 2); });
    const at::Tensor x = x_.to(at::kFloat).contiguous(), y = at::empty_like(x);
    for_channel_blocks([&](std::int64_t channel, std::int64_t width) {
      const cpu::Rows from = conv_rows(x, channel), taps = conv_rows(taps_, channel), to = conv_rows(y, channel);
      for (std::int64_t t = 0; t < std::ssize(offsets_); ++t) {
        convolve(t, width, from, taps, to[t]);
        if (has_silu_) {
          kernels_->silu(width, to[t]);
        }
      }
    });
    return y.to(x_.scalar_type());
  }

  // Returns the gradients of x and of the weight.
  [[nodiscard]] std::array<at::Tensor, 2> backward(const at::Tensor& grad_output) const {
    const WorkScope scope(Work::kActivation, [&] { return bytes_of(x_, 3); });
    const at::Tensor x = x_.to(at::kFloat).contiguous(), grad = grad_output.flatten(0, 1).to(at::kFloat).contiguous();
    const at::Tensor grad_x = at::empty_like(x), grad_taps = at::zeros_like(taps_);
    for_channel_blocks([&](std::int64_t channel, std::int64_t width) {
      const cpu::Rows from = conv_rows(x, channel), taps = conv_rows(taps_, channel), grads = conv_rows(grad, channel);
      const cpu::Rows to_x = conv_rows(grad_x, channel), to_taps = conv_rows(grad_taps, channel);
      std::array<float, kChannelBlock> before_silu{};
      for (std::int64_t t = 0; t < std::ssize(offsets_); ++t) {
        if (has_silu_) {
          convolve(t, width, from, taps, before_silu.data());
          kernels_->silu_backward(width, grads[t], before_silu.data());
        }
        const float* grad_sum = has_silu_ ? before_silu.data() : grads[t];
        std::fill_n(to_x[t], width, 0.0F);
        for (std::int64_t lag = 0; lag < reach(t); ++lag) {
          kernels_->add_product(width, grad_sum, taps[lag], to_x[t - lag]);
          kernels_->add_product(width, grad_sum, from[t - lag], to_taps[lag]);
        }
      }
    });
    return {grad_x.to(x_.scalar_type()), grad_taps.t().flip(1).unsqueeze(1).contiguous()};
  }

 private:
  [[nodiscard]] std::int64_t reach(std::int64_t t) const { return std::min(num_taps_, offsets_[t] + 1); }

  void convolve(std::int64_t t, std::int64_t width, cpu::Rows x, cpu::Rows taps, float* y) const {
    std::fill_n(y, width, 0.0F);
    for (std::int64_t lag = 0; lag < reach(t); ++lag) {
      kernels_->add_product(width, taps[lag], x[t - lag], y);
    }
  }

  template <class Run>
  void for_channel_blocks(const Run& run) const {
    const std::int64_t channels = x_.size(1), blocks = (channels + kChannelBlock - 1) / kChannelBlock;
    const std::int64_t grain = cpu::kElementsPerTask / (kChannelBlock * std::max<std::int64_t>(x_.size(0), 1));
    cpu::run_ranges(blocks, grain, [&](std::int64_t begin, std::int64_t end) {
      for (std::int64_t channel = begin * kChannelBlock; channel < end * kChannelBlock; channel += kChannelBlock) {
        run(channel, std::min(kChannelBlock, channels - channel));
      }
    });
  }

  at::Tensor x_;     // [tokens, channels]
  at::Tensor taps_;  // [lag, channels]
  std::int64_t num_taps_ = taps_.size(0);
  std::vector<std::int64_t> offsets_;
  bool has_silu_;
  const cpu::VectorKernels* kernels_ = &cpu::vector_kernels();
};

// For GPUs and other dtypes. Autograd derives the gradients.
at::Tensor causal_conv_aten(const at::Tensor& x, const at::Tensor& weight, const Segments& segments, ConvActivation activation) {
  const at::Tensor rows = x.flatten(0, 1).to(sum_dtype(x.scalar_type())), taps = weight.squeeze(1).flip(1).to(rows.dtype());
  const at::Tensor offsets = to_device(at::tensor(offsets_in_segments(segments), at::kLong), x.device()).unsqueeze(1);
  at::Tensor y = rows * taps.select(1, 0);
  for (std::int64_t lag = 1; lag < taps.size(1); ++lag) {
    y = y + at::where(offsets >= lag, rows.roll(lag, 0), 0) * taps.select(1, lag);
  }
  return (activation == ConvActivation::kSilu ? at::silu(y) : y).to(x.scalar_type()).view(x.sizes());
}

Recomputable convolve_documents(const at::Tensor& x, const at::Tensor& weight, const Segments& segments,
                                ConvActivation activation) {
  if (!cpu::has_kernels_for(x)) {
    const auto op = [=](at::TensorList inputs) { return causal_conv_aten(inputs[0], inputs[1], segments, activation); };
    return recompute_on_gpu("causal_conv", {x, weight}, op);
  }
  const auto convolution = std::make_shared<const Convolution>(x, weight, segments, activation);
  const std::vector<std::int64_t> shape = x.sizes().vec();
  return recomputable(
      "causal_conv", {x, weight}, [=] { return convolution->forward().view(shape); },
      [=, dtype = weight.scalar_type()](at::TensorList grad) {
        const auto [grad_x, grad_weight] = convolution->backward(grad[0]);
        return std::vector{grad_x.view(shape), grad_weight.to(dtype)};
      });
}

// Convolves each segment's earlier inputs together with its new ones, and drops their outputs.
at::Tensor convolve_after_states(const at::Tensor& x, const at::Tensor& weight, const Segments& segments,
                                 ConvActivation activation) {
  const at::Tensor rows = x.flatten(0, 1);
  std::vector<at::Tensor> inputs;
  Segments extended;
  std::vector<std::int64_t> wanted;
  std::int64_t end = 0;
  for (const Segment& segment : segments) {
    const at::Tensor fresh = rows.narrow(0, segment.first, segment.tokens);
    const at::Tensor& all = inputs.emplace_back(segment.state->defined() ? at::cat({*segment.state, fresh}) : fresh);
    const std::int64_t tokens = all.size(0), kept = std::min(tokens, weight.size(2) - 1);
    *segment.state = all.narrow(0, tokens - kept, kept).clone();
    extended.push_back({.first = end, .tokens = tokens});
    end += tokens;
    for (std::int64_t t = end - segment.tokens; t < end; ++t) {
      wanted.push_back(t);
    }
  }
  const at::Tensor y = convolve_documents(at::cat(inputs).unsqueeze(0), weight, extended, activation).tensor;
  return y.squeeze(0).index_select(0, to_device(at::tensor(wanted, at::kLong), x.device())).view(x.sizes());
}

}  // namespace

Recomputable causal_conv(const at::Tensor& x, const at::Tensor& weight, const Segments& segments, ConvActivation activation) {
  if (x.dim() != 3 || weight.dim() != 3 || weight.size(0) != x.size(2) || weight.size(1) != 1 || segments.empty() ||
      segments.back().first + segments.back().tokens != x.size(0) * x.size(1)) {
    fail("causal_conv: expected x [batch, seq, channels], weight [channels, 1, taps] and segments that cover x; got {} and {}",
         x.sizes(), weight.sizes());
  }
  if (segments.front().state != nullptr) {
    return convolve_after_states(x, weight, segments, activation);
  }
  return convolve_documents(x, weight, segments, activation);
}

}  // namespace rhea::ops
