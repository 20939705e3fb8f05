#include "rhea/ops/recurrent/delta_rule.h"

#include "rhea/core/error.h"
#include "rhea/ops/cpu/elements.h"
#include "rhea/ops/cpu/task_queue.h"
#include "rhea/ops/gemm.h"
#include "rhea/ops/recurrent/delta_chunk.h"
#include "rhea/ops/recurrent/recompute.h"

#include <ATen/TensorOperators.h>
#include <ATen/ops/cat.h>
#include <ATen/ops/empty.h>
#include <ATen/ops/empty_like.h>
#include <ATen/ops/linalg_solve_triangular.h>
#include <ATen/ops/zeros.h>
#include <ATen/ops/zeros_like.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cmath>

namespace rhea::ops {
namespace {

using cpu::kDeltaChunk;

at::Tensor token_rows_in_fp32(const at::Tensor& x) {
  return x.detach().flatten(0, 1).to(at::kFloat).contiguous();
}

cpu::Rows rows_from(const at::Tensor& matrix, std::int64_t token, std::int64_t column) {
  return {.data = matrix.data_ptr<float>() + token * matrix.stride(0) + column, .stride = matrix.stride(0)};
}

struct HeadOfSegment {
  const Segment* segment;
  std::int64_t key_head, value_head;
};

// The inputs or their gradients: fp32, [tokens, ...], contiguous.
struct DeltaTensors {
  at::Tensor qkv, log_decay, beta;

  [[nodiscard]] cpu::DeltaRows rows(const DeltaHeads& heads, const HeadOfSegment& head, std::int64_t offset) const {
    const std::int64_t token = head.segment->first + offset;
    return {.query = rows_from(qkv, token, head.key_head * heads.key_dim),
            .key = rows_from(qkv, token, heads.key_width() + head.key_head * heads.key_dim),
            .value = rows_from(qkv, token, 2 * heads.key_width() + head.value_head * heads.value_dim),
            .log_decay = rows_from(log_decay, token, head.value_head),
            .beta = rows_from(beta, token, head.value_head)};
  }
};

// Calls run(scratch, head). The value heads of a key head add to the same gradients, so one thread takes them in turn.
template <class Run>
void for_each_head(const DeltaHeads& heads, const Segments& segments, const Run& run) {
  cpu::run_ranges(heads.key_heads * std::ssize(segments), 1, [&](std::int64_t begin, std::int64_t end) {
    cpu::DeltaChunk chunk(heads.key_dim, heads.value_dim);
    for (std::int64_t task = begin; task < end; ++task) {
      const std::int64_t key_head = task / std::ssize(segments);
      for (std::int64_t member = 0; member < heads.group_size(); ++member) {
        run(chunk, HeadOfSegment{&segments[task % std::ssize(segments)], key_head, heads.value_head(key_head, member)});
      }
    }
  });
}

// The recurrence has three matrix-vector products with the state for each token and head.
WorkAmount delta_work(const DeltaHeads& heads, std::int64_t tokens, double passes) {
  return {.flops = passes * 6 * static_cast<double>(tokens * heads.value_width() * heads.key_dim)};
}

at::Tensor delta_forward(const DeltaTensors& inputs, const DeltaHeads& heads, const Segments& segments) {
  const WorkScope scope(Work::kAttention, [&] { return delta_work(heads, inputs.qkv.size(0), 1); });
  const at::Tensor outputs = at::empty({inputs.qkv.size(0), heads.value_width()}, at::kFloat);
  const std::int64_t state_size = heads.key_dim * heads.value_dim;
  for_each_head(heads, segments, [&](cpu::DeltaChunk& chunk, const HeadOfSegment& head) {
    const auto [first, tokens, kept] = *head.segment;
    std::vector<float> own(kept == nullptr ? state_size : 0);
    float* state = kept == nullptr ? own.data() : kept->data_ptr<float>() + head.value_head * state_size;
    for (std::int64_t offset = 0; offset < tokens; offset += kDeltaChunk) {
      chunk.solve(inputs.rows(heads, head, offset), std::min(kDeltaChunk, tokens - offset), state);
      chunk.write_outputs(rows_from(outputs, first + offset, head.value_head * heads.value_dim));
      chunk.advance();
    }
  });
  return outputs;
}

DeltaTensors delta_backward(const DeltaTensors& inputs, const at::Tensor& grad, const DeltaHeads& heads,
                            const Segments& segments) {
  const WorkScope scope(Work::kAttention, [&] { return delta_work(heads, inputs.qkv.size(0), 2); });
  DeltaTensors grads{at::zeros_like(inputs.qkv), at::empty_like(inputs.log_decay), at::empty_like(inputs.beta)};
  const std::int64_t state_size = heads.key_dim * heads.value_dim;
  for_each_head(heads, segments, [&](cpu::DeltaChunk& chunk, const HeadOfSegment& head) {
    const std::int64_t tokens = head.segment->tokens, chunks = (tokens + kDeltaChunk - 1) / kDeltaChunk;
    const at::Tensor buffer = at::empty({chunks + 1, state_size}, at::kFloat);
    const cpu::Rows states = rows_from(buffer, 0, 0);  // before each chunk, then the state's gradient
    std::fill_n(states[0], state_size, 0.0F);
    std::fill_n(states[chunks], state_size, 0.0F);
    for (std::int64_t i = 1; i < chunks; ++i) {
      std::copy_n(states[i - 1], state_size, states[i]);
      chunk.solve(inputs.rows(heads, head, (i - 1) * kDeltaChunk), kDeltaChunk, states[i]);
      chunk.advance();
    }
    for (std::int64_t i = chunks - 1; i >= 0; --i) {
      const std::int64_t offset = i * kDeltaChunk;
      chunk.solve(inputs.rows(heads, head, offset), std::min(kDeltaChunk, tokens - offset), states[i]);
      chunk.backward(rows_from(grad, head.segment->first + offset, head.value_head * heads.value_dim), states[chunks],
                     grads.rows(heads, head, offset));
    }
  });
  return grads;
}

// Queries or keys [tokens, key_width] as unit vectors [value_heads, tokens, key_dim].
at::Tensor unit_heads(const at::Tensor& rows, const DeltaHeads& heads) {
  const at::Tensor x = rows.unflatten(1, {heads.key_heads, heads.key_dim}).transpose(0, 1);
  const at::Tensor unit = x * (x.square().sum(-1, true) + 1e-6).rsqrt();
  return heads.tiled ? unit.repeat({heads.group_size(), 1, 1}) : unit.repeat_interleave(heads.group_size(), 0);
}

// The formulas of delta_chunk.h for GPUs and other dtypes. Returns the chunk's outputs [tokens, value_heads, value_dim].
at::Tensor delta_chunk_aten(const at::Tensor& qkv, const at::Tensor& log_decay, const at::Tensor& beta, const DeltaHeads& heads,
                            at::Tensor& state) {
  const auto parts = qkv.split_with_sizes({heads.key_width(), heads.key_width(), heads.value_width()}, 1);
  const at::Tensor q = unit_heads(parts[0], heads) / std::sqrt(static_cast<double>(heads.key_dim)),
                   k = unit_heads(parts[1], heads);
  const at::Tensor v = parts[2].unflatten(1, {heads.value_heads, heads.value_dim}).transpose(0, 1), b = beta.t().unsqueeze(2);
  const at::Tensor log_gamma = log_decay.t().cumsum(1).unsqueeze(2), gamma = log_gamma.exp();
  const at::Tensor decays = (log_gamma - log_gamma.mT()).tril().exp().tril();
  const at::Tensor updates = at::linalg_solve_triangular(b * decays * k.matmul(k.mT()), b * (v - gamma * k.matmul(state)),
                                                         /*upper=*/false, /*left=*/true, /*unitriangular=*/true);
  const at::Tensor outputs = gamma * q.matmul(state) + (decays * q.matmul(k.mT())).matmul(updates);
  state = gamma.narrow(1, -1, 1) * state + (k.mT() * decays.narrow(1, -1, 1)).matmul(updates);
  return outputs.transpose(0, 1);
}

at::Tensor delta_rule_aten(const at::Tensor& qkv, const at::Tensor& log_decay, const at::Tensor& beta, const DeltaHeads& heads,
                           const Segments& segments) {
  constexpr std::int64_t kTokens = 64;
  const at::ScalarType wide = sum_dtype(qkv.scalar_type());
  std::vector<std::int64_t> sizes;
  for (const Segment& segment : segments) {
    for (std::int64_t offset = 0; offset < segment.tokens; offset += kTokens) {
      sizes.push_back(std::min(kTokens, segment.tokens - offset));
    }
  }
  const auto chunks = [&](const at::Tensor& x) { return x.flatten(0, 1).to(wide).split_with_sizes(sizes); };
  const std::vector<at::Tensor> inputs = chunks(qkv), log_decays = chunks(log_decay), betas = chunks(beta);
  std::vector<at::Tensor> outputs;
  for (const Segment& segment : segments) {
    at::Tensor own = at::zeros({heads.value_heads, heads.key_dim, heads.value_dim}, qkv.options().dtype(wide));
    for (std::int64_t offset = 0; offset < segment.tokens; offset += kTokens) {
      const std::size_t i = outputs.size();
      outputs.push_back(
          delta_chunk_aten(inputs[i], log_decays[i], betas[i], heads, segment.state != nullptr ? *segment.state : own));
    }
  }
  return at::cat(outputs).to(qkv.scalar_type());
}

void check_delta_shapes(const at::Tensor& qkv, const at::Tensor& log_decay, const at::Tensor& beta, const DeltaHeads& heads,
                        const Segments& segments) {
  if (qkv.dim() != 3 || qkv.size(2) != heads.qkv_width() || beta.sizes() != log_decay.sizes() ||
      beta.sizes() != at::IntArrayRef{qkv.size(0), qkv.size(1), heads.value_heads} || segments.empty() ||
      segments.back().first + segments.back().tokens != qkv.size(0) * qkv.size(1)) {
    fail(
        "gated_delta_rule: expected qkv [batch, seq, {}], log_decay and beta [batch, seq, {}], and segments that cover them; got "
        "{}, {} and {}",
        heads.qkv_width(), heads.value_heads, qkv.sizes(), log_decay.sizes(), beta.sizes());
  }
}

}  // namespace

at::Tensor gated_delta_rule(const Recomputable& qkv, const at::Tensor& log_decay, const at::Tensor& beta, const DeltaHeads& heads,
                            const Segments& segments) {
  const at::Tensor& x = qkv.tensor;
  check_delta_shapes(x, log_decay, beta, heads, segments);
  for (const Segment& segment : segments) {
    if (segment.state != nullptr && !segment.state->defined()) {
      *segment.state =
          at::zeros({heads.value_heads, heads.key_dim, heads.value_dim}, x.options().dtype(sum_dtype(x.scalar_type())));
    }
  }
  const std::vector<std::int64_t> shape = {x.size(0), x.size(1), heads.value_heads, heads.value_dim};
  if (!cpu::has_kernels_for(x)) {
    const auto op = [=](at::TensorList inputs) { return delta_rule_aten(inputs[0], inputs[1], inputs[2], heads, segments); };
    return recompute_on_gpu("gated_delta_rule", {x, log_decay, beta}, op).view(shape);
  }
  const at::Tensor decay_rows = token_rows_in_fp32(log_decay), beta_rows = token_rows_in_fp32(beta);
  const at::Tensor y = delta_forward({token_rows_in_fp32(x), decay_rows, beta_rows}, heads, segments).to(x.scalar_type());
  const std::function<at::Tensor()> saved = qkv.recompute ? qkv.recompute : [kept = x.detach()] { return kept; };
  auto backward = [=, dtype = x.scalar_type()](at::TensorList grad) {
    const DeltaTensors grads = delta_backward({token_rows_in_fp32(saved()), decay_rows, beta_rows},
                                              token_rows_in_fp32(grad[0]).flatten(1), heads, segments);
    const auto batched = [&](const at::Tensor& rows) { return rows.unflatten(0, {shape[0], shape[1]}); };
    return std::vector{batched(grads.qkv.to(dtype)), batched(grads.log_decay), batched(grads.beta)};
  };
  return with_gradient("gated_delta_rule", {x, log_decay, beta}, {y.view(shape)}, std::move(backward))[0];
}

}  // namespace rhea::ops
