#include "rhea/ops/cross_entropy.h"

#include "rhea/core/error.h"
#include "rhea/ops/cpu/elements.h"
#include "rhea/ops/cpu/rowwise_kernels.h"
#include "rhea/ops/cpu/task_queue.h"
#include "rhea/ops/device/host_copy.h"
#include "rhea/ops/device/loss_blocks.h"
#include "rhea/ops/gradient.h"
#include "rhea/ops/softcap.h"
#include "rhea/ops/weight_gemm.h"

#include <ATen/TensorOperators.h>
#include <ATen/ops/aminmax.h>
#include <ATen/ops/empty.h>
#include <ATen/ops/exp.h>
#include <ATen/ops/full_like.h>
#include <ATen/ops/logsumexp.h>
#include <ATen/ops/stack.h>
#include <ATen/ops/zeros.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <optional>
#include <utility>

namespace rhea::ops {
namespace {

// Big enough for an efficient product, small enough that the logits of a block stay near 64 MiB. A frozen head is unpacked for
// each block, which needs more tokens to pay.
std::int64_t block_tokens(std::int64_t vocab, bool is_frozen) {
  constexpr std::int64_t kLogits = std::int64_t{16} << 20;
  return std::clamp<std::int64_t>(kLogits / vocab / 64 * 64, is_frozen ? 256 : 64, 1024);
}

void check_labels(const at::Tensor& labels, std::int64_t vocab) {
  const auto [low, high] = at::aminmax(labels);
  for (const std::int64_t label : {low.item<std::int64_t>(), high.item<std::int64_t>()}) {
    if (label < 0 || label >= vocab) {
      fail("linear_cross_entropy: label {} is not in the vocabulary of size {}", label, vocab);
    }
  }
}

struct Sums {
  at::Tensor loss, grad_hidden, grad_weight;
  at::Tensor grad_token_rows = {};
  at::Tensor token_losses = {};  // [tokens]
};

struct BlockLoss {
  at::Tensor losses;       // [tokens of the block]
  at::Tensor grad_logits;  // softmax - onehot(labels) in the factors' dtype, if wanted
};

BlockLoss softmax_loss_aten(const at::Tensor& logits, const at::Tensor& labels, at::ScalarType dtype) {
  const at::Tensor target = labels.unsqueeze(1);
  const at::Tensor log_sum = logits.logsumexp(1, true);
  const at::Tensor losses = (log_sum - logits.gather(1, target)).squeeze(1);
  logits.sub_(log_sum).exp_();
  logits.scatter_add_(1, target, at::full_like(log_sum, -1));
  return {losses, logits.to(dtype)};
}

// Two passes over the block. The gradient takes the memory of the logits.
BlockLoss softmax_loss_gpu(const at::Tensor& logits, const at::Tensor& labels, at::ScalarType dtype, bool wants_gradient) {
  const at::Tensor target = labels.unsqueeze(1);
  const at::Tensor logprobs = logits.log_softmax(1);
  const at::Tensor of_label = logprobs.gather(1, target);
  BlockLoss block{.losses = -of_label.squeeze(1), .grad_logits = {}};
  if (wants_gradient) {
    block.grad_logits = logits.view({-1}).view(dtype).narrow(0, 0, logits.numel()).view(logits.sizes());
    at::exp_out(block.grad_logits, logprobs).scatter_(1, target, of_label.expm1().to(dtype));
  }
  return block;
}

// One pass per row, in the cache and in place: bf16 gradients are in the first half of each row of logits.
BlockLoss softmax_loss(const at::Tensor& logits, const at::Tensor& labels, at::ScalarType dtype, bool wants_gradient) {
  if (logits.is_cuda()) {
    return softmax_loss_gpu(logits, labels, dtype, wants_gradient);
  }
  if (!logits.is_cpu() || (dtype != at::kFloat && dtype != at::kBFloat16)) {
    return softmax_loss_aten(logits, labels, dtype);
  }
  const std::int64_t rows = logits.size(0), vocab = logits.size(1);
  const at::Tensor losses = at::empty({rows}, logits.options());
  cpu::with_element_type(dtype, [&]<class T>(T) {
    cpu::run_ranges(rows, cpu::kElementsPerTask / vocab, [&](std::int64_t begin, std::int64_t end) {
      cpu::rowwise_kernels<T>().softmax_cross_entropy(end - begin, vocab, logits.mutable_data_ptr<float>() + begin * vocab,
                                                      labels.const_data_ptr<std::int64_t>() + begin, wants_gradient,
                                                      losses.mutable_data_ptr<float>() + begin);
    });
  });
  return {losses, dtype == at::kFloat ? logits : logits.view(at::kBFloat16).narrow(1, 0, vocab)};
}

// Computes the softmax of the slice alone, then rescales it by the slice's share of the denominator. A token whose label is in
// another slice uses column 0 meanwhile.
BlockLoss sliced_softmax_loss(const at::Tensor& logits, const at::Tensor& labels, at::ScalarType dtype, bool wants_gradient,
                              const VocabularySlice& slice) {
  if (slice.ranks == 1) {
    return softmax_loss(logits, labels, dtype, wants_gradient);
  }
  const at::Tensor shifted = labels - slice.first, is_foreign = shifted.lt(0).logical_or(shifted.ge(logits.size(1)));
  const at::Tensor column = shifted.masked_fill(is_foreign, 0), logit = logits.gather(1, column.unsqueeze(1)).squeeze(1);
  const BlockLoss own = softmax_loss(logits, column, dtype, wants_gradient);
  const at::Tensor own_log_sum = own.losses + logit;
  const at::Tensor all = slice.all_gather(at::stack({own_log_sum, logit.masked_fill(is_foreign, 0)}));
  const at::Tensor log_sum = all.select(1, 0).logsumexp(0);
  if (wants_gradient) {
    const at::Tensor at_column = (logit - log_sum).exp() - is_foreign.logical_not().to(logit.scalar_type());
    own.grad_logits.mul_((own_log_sum - log_sum).exp().unsqueeze(1).to(dtype));
    own.grad_logits.scatter_(1, column.unsqueeze(1), at_column.unsqueeze(1).to(dtype));
  }
  return {log_sum - all.select(1, 1).sum(0), own.grad_logits};
}

// Accumulates the gradients that flow through the replaced rows. Zeroes their columns of grad_logits, so that the frozen rows
// contribute nothing.
void backward_token_rows(const TokenRows& replaced, const at::Tensor& grad_logits, const at::Tensor& rows,
                         const at::Tensor& index, Sums& sums) {
  const at::Tensor grad = grad_logits.index_select(1, replaced.ids).to(at::kFloat);
  grad_logits.index_fill_(1, replaced.ids, 0);
  sums.grad_token_rows.addmm_(grad.t(), rows.to(at::kFloat));
  sums.grad_hidden.index_copy_(0, index, grad.mm(replaced.values.detach()));
}

// Returns the dtype of the head's gradient, if it needs one.
std::optional<at::ScalarType> wanted_gradient(const at::Tensor& head, const at::Tensor& hidden) {
  return needs_gradient({head}) ? std::optional(gradient_dtype(head, hidden.scalar_type())) : std::nullopt;
}

// Adds a block's product to the head's gradient, which the first block creates. ATen would round to bf16 from an fp32 tensor of
// the head's size.
void add_head_gradient(const Matmul& product, at::ScalarType dtype, at::Tensor& gradient) {
  if (!gradient.defined() && dtype == at::kBFloat16 && !can_enqueue({&product, 1}, dtype)) {
    gradient = at::zeros({product.a.size(0), product.columns()}, product.a.options().dtype(dtype));
  }
  if (gradient.defined()) {
    multiply_add(gradient, product.a, product.b.tensor);
  } else {
    gradient = multiply(product.a, product.b.tensor, dtype);
  }
}

// The CPU's matmul copies a transposed left factor. With a narrow head, copying the logits' gradient takes a tenth of a step, so
// the head's gradient is computed transposed instead.
bool sums_head_gradient_transposed(const at::Tensor& hidden, std::int64_t targets, std::optional<at::ScalarType> gradient) {
  constexpr std::int64_t kWidest = 192;
  const bool is_float = hidden.scalar_type() == at::kFloat && gradient == at::kFloat;
  return hidden.is_cpu() && is_float && hidden.size(1) <= kWidest && targets >= 4 * hidden.size(1);
}

// token_weights [tokens] scale each token's gradient; undefined: 1.
Sums run(const at::Tensor& hidden, const Weight& head, const at::Tensor& labels, std::int64_t ignore_index, bool wants_hidden,
         std::optional<at::ScalarType> weight_gradient, const VocabularySlice& slice, const at::Tensor& token_weights = {}) {
  const bool wants_weight = weight_gradient.has_value();
  const Weight weight = head_for_blocks(head, hidden.scalar_type());
  const std::int64_t vocab = weight.rows(), dim = weight.columns();
  const bool is_compact = (!wants_weight || weight_gradient == at::kBFloat16) &&
                          (weight.blocks || weight.formats.forward || weight.tensor.scalar_type() != at::kFloat);
  const at::ScalarType dtype = hidden.scalar_type(), wide = sum_dtype(dtype);
  const auto options = hidden.options().dtype(wide);
  Sums sums{.loss = at::zeros({}, options), .grad_hidden = {}, .grad_weight = {}};
  sums.token_losses = at::zeros({hidden.size(0)}, options);
  if (wants_hidden) {
    sums.grad_hidden = at::zeros({hidden.size(0), dim}, options);
  }
  const TokenRows* replaced = weight.token_rows.get();
  if (replaced != nullptr && wants_hidden) {
    sums.grad_token_rows = at::zeros(replaced->values.sizes(), options);
  }
  const at::Tensor host_labels = on_host(labels), host_valid = host_labels.ne(ignore_index).nonzero().squeeze(1);
  const at::Tensor valid = to_device(host_valid, labels.device());
  const std::int64_t count = valid.size(0), per_rank = slice.total / slice.ranks;
  const std::int64_t step = hidden.is_cuda() ? gpu_block_tokens(per_rank, kCrossEntropyBytesPerLogit, wants_weight)
                                             : block_tokens(per_rank, is_compact);
  if (count == 0) {
    sums.grad_weight = wants_weight ? at::zeros({vocab, dim}, options.dtype(*weight_gradient)) : at::Tensor();
    return sums;
  }
  check_labels(host_labels.index_select(0, host_valid), slice.total);
  // An fp32 head, or its FSDP copy, is rounded once for all blocks. Of a compact one there is no copy.
  const Weight factor = is_compact ? weight : Weight(count > step ? weight.tensor.to(dtype) : weight.tensor);
  const bool is_transposed = sums_head_gradient_transposed(hidden, count, weight_gradient);
  for (std::int64_t begin = 0; begin < count; begin += step) {
    const at::Tensor index = valid.narrow(0, begin, std::min(step, count - begin));
    const at::Tensor rows = hidden.index_select(0, index);
    const at::Tensor logits = multiply_by_transposed(rows, factor, wide);
    if (replaced != nullptr) {
      logits.index_copy_(1, replaced->ids, rows.to(at::kFloat).mm(replaced->values.detach().t()));
    }
    const at::Tensor cap_slope = softcap_in_place(logits, weight.logit_softcap);
    const BlockLoss block =
        sliced_softmax_loss(logits, labels.index_select(0, index), dtype, wants_hidden || wants_weight, slice);
    sums.loss += block.losses.sum();
    sums.token_losses.index_copy_(0, index, block.losses);
    if (!block.grad_logits.defined()) {
      continue;
    }
    if (cap_slope.defined()) {
      block.grad_logits.mul_(cap_slope);
    }
    if (token_weights.defined()) {
      block.grad_logits.mul_(token_weights.index_select(0, index).unsqueeze(1));
    }
    if (sums.grad_token_rows.defined()) {
      backward_token_rows(*replaced, block.grad_logits, rows, index, sums);
    }
    if (wants_hidden) {
      sums.grad_hidden.index_add_(0, index, multiply_by(block.grad_logits, factor, wide));
    }
    if (is_transposed) {
      add_head_gradient({rows.t(), block.grad_logits}, at::kFloat, sums.grad_weight);
    } else if (wants_weight) {
      add_head_gradient({block.grad_logits.t(), rows}, *weight_gradient, sums.grad_weight);
    }
  }
  if (is_transposed) {
    sums.grad_weight = sums.grad_weight.t().contiguous();
  }
  return sums;
}

// Logits are read and their gradients written, a block at a time; the products are counted as such.
WorkAmount logits_amount(const at::Tensor& hidden, std::int64_t vocab) {
  const auto size = static_cast<double>(at::elementSize(sum_dtype(hidden.scalar_type())) + hidden.element_size());
  return {.bytes = static_cast<double>(hidden.size(0) * vocab) * size};
}

void check_head_shapes(const char* name, const at::Tensor& hidden, const Weight& head, const at::Tensor& labels) {
  if (hidden.dim() != 2 || head.tensor.dim() != 2 || hidden.size(1) != head.columns() || labels.dim() != 1 ||
      labels.size(0) != hidden.size(0) || labels.scalar_type() != at::kLong) {
    fail("{}: expected hidden [tokens, dim], weight [vocab, dim] and labels [tokens] int64; got {}, {} and {} {}", name,
         hidden.sizes(), head.tensor.sizes(), labels.sizes(), c10::toString(labels.scalar_type()));
  }
}

}  // namespace

at::Tensor linear_cross_entropy(const at::Tensor& hidden, const Weight& head, const at::Tensor& labels,
                                std::int64_t ignore_index) {
  return linear_cross_entropy(hidden, head, labels, VocabularySlice{.total = head.rows()}, ignore_index);
}

at::Tensor token_logprobs(const at::Tensor& hidden, const Weight& head, const at::Tensor& labels, std::int64_t ignore_index) {
  return token_logprobs(hidden, head, labels, VocabularySlice{.total = head.rows()}, ignore_index);
}

at::Tensor linear_cross_entropy(const at::Tensor& hidden, const Weight& head, const at::Tensor& labels,
                                const VocabularySlice& slice, std::int64_t ignore_index) {
  const at::Tensor& weight = head.tensor;
  check_head_shapes("linear_cross_entropy", hidden, head, labels);
  const at::Tensor token_rows = head.token_rows ? head.token_rows->values : at::Tensor();
  const bool wants_hidden = needs_gradient({hidden, token_rows});
  Sums sums;
  {
    const WorkScope scope(Work::kLoss, [&] { return logits_amount(hidden, weight.size(0)); });
    sums = run(hidden.detach(), head, labels, ignore_index, wants_hidden, wanted_gradient(weight, hidden), slice);
  }
  const auto hidden_dtype = hidden.scalar_type();
  // In place, and moved out: this is called once, and autograd copies gradients that others still hold.
  auto backward = [hidden_dtype, grad_hidden = std::move(sums.grad_hidden), grad_weight = std::move(sums.grad_weight),
                   grad_rows = std::move(sums.grad_token_rows)](at::TensorList grad) mutable {
    const WorkScope scope(Work::kLoss);
    const at::Tensor to_hidden = std::move(grad_hidden), to_weight = std::move(grad_weight);
    return std::vector{to_hidden.defined() ? to_hidden.mul_(grad[0]).to(hidden_dtype) : at::Tensor(),
                       to_weight.defined() ? to_weight.mul_(grad[0]) : at::Tensor(),
                       grad_rows.defined() ? grad_rows * grad[0] : at::Tensor()};
  };
  return with_gradient("linear_cross_entropy", {hidden, weight, token_rows}, {sums.loss}, std::move(backward))[0];
}

at::Tensor token_logprobs(const at::Tensor& hidden, const Weight& head, const at::Tensor& labels, const VocabularySlice& slice,
                          std::int64_t ignore_index) {
  check_head_shapes("token_logprobs", hidden, head, labels);
  const at::Tensor token_rows = head.token_rows ? head.token_rows->values : at::Tensor();
  const bool wants_hidden = needs_gradient({hidden, token_rows});
  const auto weight_gradient = wanted_gradient(head.tensor, hidden);
  const at::Tensor saved = hidden.detach();
  const Weight weight = head.detached();
  const auto run_blocks = [=](bool has_gradients, const at::Tensor& token_weights) {
    const WorkScope scope(Work::kLoss, [&] { return logits_amount(saved, weight.rows()); });
    return run(saved, weight, labels, ignore_index, has_gradients && wants_hidden, has_gradients ? weight_gradient : std::nullopt,
               slice, token_weights);
  };
  auto backward = [run_blocks, dtype = hidden.scalar_type()](at::TensorList grad) {
    const Sums sums = run_blocks(/*has_gradients=*/true, -grad[0]);
    return std::vector{sums.grad_hidden.defined() ? sums.grad_hidden.to(dtype) : at::Tensor(), sums.grad_weight,
                       sums.grad_token_rows};
  };
  const at::Tensor logprobs = -run_blocks(/*has_gradients=*/false, {}).token_losses;
  return with_gradient("token_logprobs", {hidden, head.tensor, token_rows}, {logprobs}, std::move(backward))[0];
}

}  // namespace rhea::ops
