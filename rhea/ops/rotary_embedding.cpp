#include "rhea/ops/rotary_embedding.h"

#include "rhea/core/error.h"
#include "rhea/ops/cpu/elements.h"
#include "rhea/ops/cpu/rowwise_kernels.h"
#include "rhea/ops/cpu/task_queue.h"
#include "rhea/ops/device/host_copy.h"
#include "rhea/ops/device/rotation.h"
#include "rhea/ops/gemm.h"
#include "rhea/ops/gradient.h"
#include "rhea/ops/reference.h"

#include <ATen/TensorOperators.h>
#include <ATen/ops/arange.h>
#include <ATen/ops/empty.h>
#include <ATen/ops/outer.h>
#include <ATen/ops/pow.h>
#include <ATen/ops/tensor.h>
#include <ATen/ops/where.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cmath>
#include <numbers>
#include <span>
#include <type_traits>

namespace rhea::ops {
namespace {

at::Tensor scale(const at::Tensor& freqs, const Llama3Scaling& scaling) {
  const auto original = static_cast<double>(scaling.original_max_position);
  const at::Tensor wavelength = 2 * std::numbers::pi / freqs;
  const double low_wavelength = original / scaling.low_freq_factor, high_wavelength = original / scaling.high_freq_factor;
  const at::Tensor smooth =
      (original / wavelength - scaling.low_freq_factor) / (scaling.high_freq_factor - scaling.low_freq_factor);
  const at::Tensor slowed = freqs / scaling.factor;
  const at::Tensor blended = (1 - smooth) * slowed + smooth * freqs;
  return at::where(wavelength < high_wavelength, freqs, at::where(wavelength > low_wavelength, slowed, blended));
}

at::Tensor scale(const at::Tensor& freqs, const YarnScaling& scaling, double theta) {
  const std::int64_t pairs = freqs.numel();
  // The pair that turns so many times within the original length.
  const auto pair_of = [&](double turns) {
    return static_cast<double>(pairs) *
           std::log(static_cast<double>(scaling.original_max_position) / (turns * 2 * std::numbers::pi)) / std::log(theta);
  };
  const double fast = pair_of(scaling.beta_fast), slow = pair_of(scaling.beta_slow);
  const double first = std::max(scaling.truncates ? std::floor(fast) : fast, 0.0);
  double last = std::min(scaling.truncates ? std::ceil(slow) : slow, static_cast<double>(2 * pairs - 1));
  last += first == last ? 0.001 : 0;
  const at::Tensor slowed_part = ((at::arange(pairs, at::kFloat) - first) / (last - first)).clamp(0, 1);
  return freqs / scaling.factor * slowed_part + freqs * (1 - slowed_part);
}

at::Tensor scale(const at::Tensor& freqs, const FactorScaling& scaling, std::int64_t max_seq) {
  const std::vector<double>& factors = max_seq > scaling.original_max_position ? scaling.long_factors : scaling.short_factors;
  if (static_cast<std::int64_t>(factors.size()) != freqs.numel()) {
    fail("rope_tables: there are {} factors for {} frequencies", factors.size(), freqs.numel());
  }
  return freqs / at::tensor(factors, at::kFloat);
}

at::Tensor frequencies(std::int64_t rotated, const RopeOptions& options, std::int64_t max_seq) {
  const at::Tensor exponents = at::arange(0, rotated, 2, at::kFloat) / static_cast<double>(rotated);
  const at::Tensor freqs = 1.0 / at::pow(options.theta, exponents);
  const auto scaled = [&]<class Scaling>(const Scaling& scaling) {
    if constexpr (std::is_same_v<Scaling, std::monostate>) {
      return freqs;
    } else if constexpr (std::is_same_v<Scaling, LinearScaling>) {
      return freqs / scaling.factor;
    } else if constexpr (std::is_same_v<Scaling, YarnScaling>) {
      return scale(freqs, scaling, options.theta);
    } else if constexpr (std::is_same_v<Scaling, FactorScaling>) {
      return scale(freqs, scaling, max_seq);
    } else {
      return scale(freqs, scaling);
    }
  };
  return std::visit(scaled, options.scaling);
}

struct Rotation {
  at::Tensor cos, sin, document_starts;
  std::int64_t first_position;
  RopeLayout layout;
  at::Tensor positions = {};  // replaces document_starts and first_position
};

at::Tensor rotate(const at::Tensor& x, const Rotation& rotation, float direction) {
  const WithoutAutograd guard;
  const WorkScope scope(Work::kRotary, [&] { return bytes_of(x, 2); });
  if (!cpu::has_kernels_for(x)) {
    const at::Tensor wide = x.to(sum_dtype(x.scalar_type())), sin = direction > 0 ? rotation.sin : -rotation.sin;
    const at::Tensor starts = rotation.positions.defined()
                                  ? at::arange(x.size(1), rotation.positions.options()) - rotation.positions
                                  : rotation.document_starts;
    return reference::rotary_embedding(wide, rotation.cos, sin, starts, rotation.first_position, rotation.layout)
        .to(x.scalar_type());
  }
  const at::Tensor source = x.stride(3) == 1 ? x : x.contiguous();
  at::Tensor y = at::empty(x.sizes(), x.options());
  const std::int64_t seq = x.size(1), heads = x.size(2), head_dim = x.size(3), pairs = rotation.cos.size(1);
  const float *cos = rotation.cos.const_data_ptr<float>(), *sin = rotation.sin.const_data_ptr<float>();
  const std::int32_t* starts =
      rotation.document_starts.defined() ? rotation.document_starts.const_data_ptr<std::int32_t>() : nullptr;
  const std::int32_t* positions = rotation.positions.defined() ? rotation.positions.const_data_ptr<std::int32_t>() : nullptr;
  cpu::with_element_type(x.scalar_type(), [&]<class T>(T) {
    const cpu::RowwiseKernels<T>& kernels = cpu::rowwise_kernels<T>();
    const auto rotate_token = rotation.layout == RopeLayout::kHalves ? kernels.rotate_halves : kernels.rotate_neighbours;
    const T* from = source.const_data_ptr<T>();
    T* to = y.mutable_data_ptr<T>();
    cpu::run_ranges(x.size(0) * seq, cpu::kElementsPerTask / std::max<std::int64_t>(1, heads * head_dim),
                    [&](std::int64_t begin, std::int64_t end) {
                      for (std::int64_t i = begin; i < end; ++i) {
                        const std::int64_t row = i / seq, t = i % seq;
                        const std::int64_t position = positions != nullptr
                                                          ? positions[i]
                                                          : rotation.first_position + t - (starts != nullptr ? starts[i] : 0);
                        const std::int64_t at = position * pairs;
                        rotate_token(heads, head_dim, 2 * pairs, from + row * source.stride(0) + t * source.stride(1),
                                     source.stride(2), cos + at, sin + at, direction, to + i * heads * head_dim);
                      }
                    });
  });
  return y;
}

void check_positions(const at::Tensor& x, const at::Tensor& positions, std::int64_t limit) {
  if (positions.scalar_type() != at::kInt || positions.sizes() != x.sizes().slice(0, 2)) {
    fail("rotary_embedding: expected positions [{}, {}] int32, got {} {}", x.size(0), x.size(1), positions.sizes(),
         c10::toString(positions.scalar_type()));
  }
  const at::Tensor host = on_host(positions);
  for (const std::int32_t position : std::span(host.const_data_ptr<std::int32_t>(), host.numel())) {
    if (position < 0 || position >= limit) {
      fail("rotary_embedding: position {} is out of range: the tables have {} positions", position, limit);
    }
  }
}

void check_inputs(const at::Tensor& x, const Rotation& rotation) {
  if (x.dim() != 4 || x.size(3) % 2 != 0 || rotation.cos.dim() != 2 || rotation.cos.size(1) > x.size(3) / 2 ||
      rotation.sin.sizes() != rotation.cos.sizes()) {
    fail(
        "rotary_embedding: expected x [batch, seq, heads, head_dim] and tables [positions, at most head_dim / 2]; got {}, {} and "
        "{}",
        x.sizes(), rotation.cos.sizes(), rotation.sin.sizes());
  }
  if (rotation.positions.defined()) {
    return check_positions(x, rotation.positions, rotation.cos.size(0));
  }
  const std::int64_t end = rotation.first_position + x.size(1);
  if (rotation.first_position < 0 || end > rotation.cos.size(0)) {
    fail("rotary_embedding: position {} is out of range: the tables have {} positions", end - 1, rotation.cos.size(0));
  }
  const at::Tensor& starts = rotation.document_starts;
  if (!starts.defined()) {
    return;
  }
  if (starts.scalar_type() != at::kInt || starts.dim() != 2 || starts.size(0) != x.size(0) || starts.size(1) != x.size(1)) {
    fail("rotary_embedding: expected document_starts [{}, {}] int32, got {} {}", x.size(0), x.size(1), starts.sizes(),
         c10::toString(starts.scalar_type()));
  }
  const at::Tensor host = on_host(starts);
  const std::int32_t* values = host.const_data_ptr<std::int32_t>();
  for (std::int64_t i = 0; i < starts.numel(); ++i) {
    const std::int64_t position = rotation.first_position + i % x.size(1);
    if (values[i] < 0 || values[i] > position) {
      fail("rotary_embedding: document_starts[{}, {}] is {}, but a document cannot start after its own token: expected 0 to {}",
           i / x.size(1), i % x.size(1), values[i], position);
    }
  }
}

// Returns [batch or 1, seq].
at::Tensor token_positions(const at::Tensor& x, const Rotation& rotation) {
  if (rotation.positions.defined()) {
    return rotation.positions;
  }
  const std::int64_t first = rotation.first_position;
  const at::Tensor in_sequence = at::arange(first, first + x.size(1), x.options().dtype(at::kInt)).unsqueeze(0);
  return rotation.document_starts.defined() ? in_sequence - rotation.document_starts : in_sequence;
}

at::Tensor rotate_on_gpu(const at::Tensor& x, const Rotation& rotation, at::Tensor& gathered) {
  if (!gathered.defined()) {
    check_inputs(x, rotation);
    gathered = gather_rotations(rotation.cos, rotation.sin, token_positions(x, rotation), rotation.layout);
  }
  return apply_rotations(x, gathered, rotation.layout);
}

at::Tensor apply_rotation(const at::Tensor& x, const Rotation& rotation, at::Tensor* gathered) {
  if (x.is_cuda()) {
    at::Tensor own;
    return rotate_on_gpu(x, rotation, gathered != nullptr ? *gathered : own);
  }
  check_inputs(x, rotation);
  if (!needs_gradient({x})) {
    return rotate(x, rotation, 1);
  }
  // The transpose of a rotation is the rotation by the opposite angle.
  return with_gradient("rotary_embedding", {x}, {rotate(x, rotation, 1)},
                       [rotation](at::TensorList grad) { return std::vector{rotate(grad[0], rotation, -1)}; })[0];
}

}  // namespace

std::tuple<at::Tensor, at::Tensor> rope_tables(std::int64_t head_dim, std::int64_t positions, const RopeOptions& options,
                                               std::int64_t max_seq) {
  const std::int64_t rotated = options.rotated > 0 ? options.rotated : head_dim;
  const at::Tensor freqs = frequencies(rotated, options, max_seq > 0 ? max_seq : positions);
  const at::Tensor angles = at::outer(at::arange(positions, at::kFloat), freqs);
  if (options.magnitude == 1) {
    return {angles.cos(), angles.sin()};
  }
  return {angles.cos() * options.magnitude, angles.sin() * options.magnitude};
}

at::Tensor rotary_embedding(const at::Tensor& x, const at::Tensor& cos, const at::Tensor& sin, const at::Tensor& document_starts,
                            std::int64_t first_position, RopeLayout layout, at::Tensor* gathered) {
  const Rotation rotation{cos.contiguous(), sin.contiguous(),
                          document_starts.defined() ? document_starts.contiguous() : document_starts, first_position, layout};
  return apply_rotation(x, rotation, gathered);
}

at::Tensor rotary_embedding_at(const at::Tensor& x, const at::Tensor& cos, const at::Tensor& sin, const at::Tensor& positions,
                               RopeLayout layout, at::Tensor* gathered) {
  return apply_rotation(x, {cos.contiguous(), sin.contiguous(), {}, 0, layout, positions.contiguous()}, gathered);
}

}  // namespace rhea::ops
