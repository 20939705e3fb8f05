#include "rhea/ops/kl_divergence.h"

#include "rhea/core/error.h"
#include "rhea/core/work_meter.h"
#include "rhea/ops/device/host_copy.h"
#include "rhea/ops/device/loss_blocks.h"
#include "rhea/ops/gradient.h"
#include "rhea/ops/softcap.h"
#include "rhea/ops/weight_gemm.h"

#include <ATen/TensorOperators.h>
#include <ATen/ops/zeros.h>
#include <c10/core/GradMode.h>
#include <fmt/ranges.h>

#include <ATen/ops/cat.h>
#include <algorithm>
#include <utility>

namespace rhea::ops {
namespace {

constexpr std::int64_t kKlBlockTokens = 256;  // enough for efficient matmuls with a head that is unpacked for each block

struct KlSums {
  at::Tensor forward, reverse;
  at::Tensor grad_hidden = {}, grad_weight = {}, grad_token_rows = {};  // undefined: not wanted
};

void replace_token_rows(const at::Tensor& logits, const at::Tensor& rows, const Weight& head) {
  if (head.token_rows) {
    logits.index_copy_(1, head.token_rows->ids, rows.to(at::kFloat).mm(head.token_rows->values.t()));
  }
}

// Returns the logits of both. On a CPU, a few rows cost about as much as twice as many, so a shared matrix is read once.
std::vector<at::Tensor> block_logits(const LazyLogits& student, const LazyLogits& teacher) {
  const bool shares_matmul = student.hidden.is_cpu() && student.head.tensor.is_set_to(teacher.head.tensor) &&
                             student.hidden.scalar_type() == teacher.hidden.scalar_type();
  std::vector<at::Tensor> logits;
  if (shares_matmul) {
    logits = multiply_by_transposed(at::cat({student.hidden, teacher.hidden}), student.head, at::kFloat).chunk(2);
  } else {
    logits = {multiply_by_transposed(student.hidden, student.head, at::kFloat),
              multiply_by_transposed(teacher.hidden, teacher.head, at::kFloat)};
  }
  replace_token_rows(logits[0], student.hidden, student.head);
  replace_token_rows(logits[1], teacher.hidden, teacher.head);
  return logits;
}

// Writes the divergences of a few rows. With `wants_gradient`, `student` becomes the gradient of the loss.
void compare_logits(const at::Tensor& student, const at::Tensor& teacher, const KlOptions& options, bool wants_gradient,
                    const at::Tensor& forward, const at::Tensor& reverse) {
  const bool is_scaled = options.temperature != 1;
  const at::Tensor log_p = (is_scaled ? student / options.temperature : student).log_softmax(1);
  const at::Tensor log_q = (is_scaled ? teacher / options.temperature : teacher).log_softmax(1);
  const at::Tensor log_ratio = log_p - log_q;
  const at::Tensor &p = log_p.exp_(), &q = log_q.exp_();
  forward.copy_(-(q * log_ratio).sum(1));
  reverse.copy_((p * log_ratio).sum(1));
  if (wants_gradient) {
    const at::Tensor gradient = options.is_reverse ? log_ratio.sub_(reverse.unsqueeze(1)).mul_(p) : p.sub_(q);
    student.copy_(is_scaled ? gradient.div_(options.temperature) : gradient);
  }
}

// On a CPU, the softmaxes take a few rows at a time, so that their temporaries stay in the cache.
void compare_block(const at::Tensor& student, const at::Tensor& teacher, const at::Tensor& index, const KlOptions& options,
                   bool wants_gradient, KlSums& sums) {
  const std::int64_t tokens = index.size(0), vocab = std::min(student.size(1), teacher.size(1));
  const std::int64_t step = student.is_cpu() ? std::max<std::int64_t>(4, (std::int64_t{1} << 18) / vocab) : tokens;
  const at::Tensor forward = student.new_empty({tokens}), reverse = student.new_empty({tokens});
  for (std::int64_t begin = 0; begin < tokens; begin += step) {
    const auto part = [&](const at::Tensor& all) { return all.narrow(0, begin, std::min(step, tokens - begin)); };
    compare_logits(part(student).narrow(1, 0, vocab), part(teacher).narrow(1, 0, vocab), options, wants_gradient, part(forward),
                   part(reverse));
  }
  student.narrow(1, vocab, student.size(1) - vocab).zero_();
  sums.forward.index_copy_(0, index, forward);
  sums.reverse.index_copy_(0, index, reverse);
}

void backward_block(const at::Tensor& grad_logits, const at::Tensor& rows, const at::Tensor& index, const Weight& head,
                    KlSums& sums) {
  if (sums.grad_token_rows.defined()) {
    const at::Tensor grad = grad_logits.index_select(1, head.token_rows->ids);
    grad_logits.index_fill_(1, head.token_rows->ids, 0);  // the frozen rows that they replace contribute nothing
    sums.grad_token_rows.addmm_(grad.t(), rows.to(at::kFloat));
    sums.grad_hidden.index_copy_(0, index, grad.mm(head.token_rows->values));
  }
  const at::Tensor rounded = grad_logits.to(rows.scalar_type());
  if (sums.grad_hidden.defined()) {
    sums.grad_hidden.index_add_(0, index, multiply_by(rounded, head, at::kFloat));
  }
  if (sums.grad_weight.defined()) {
    multiply_add(sums.grad_weight, rounded.t(), rows);
  }
}

void run_kl_blocks(const LazyLogits& student, const LazyLogits& teacher, const at::Tensor& mask, const KlOptions& options,
                   KlSums& sums) {
  const c10::NoGradGuard no_grad;
  const WorkScope scope(Work::kLoss);
  const Weight head = head_for_blocks(student.head, student.hidden.scalar_type());
  const std::int64_t step =
      mask.is_cuda() ? gpu_block_tokens(head.rows(), kKlBytesPerLogit, sums.grad_weight.defined()) : kKlBlockTokens;
  const bool wants_gradient = sums.grad_hidden.defined() || sums.grad_weight.defined();
  const at::Tensor valid = to_device(on_host(mask).nonzero().squeeze(1), mask.device());
  for (std::int64_t begin = 0; begin < valid.size(0); begin += step) {
    const at::Tensor index = valid.narrow(0, begin, std::min(step, valid.size(0) - begin));
    const at::Tensor rows = student.hidden.index_select(0, index);
    const std::vector<at::Tensor> both = block_logits({rows, head}, {teacher.hidden.index_select(0, index), teacher.head});
    const at::Tensor& logits = both[0];
    const at::Tensor& teacher_logits = both[1];
    const at::Tensor cap_slope = softcap_in_place(logits, head.logit_softcap);
    softcap_in_place(teacher_logits, teacher.head.logit_softcap);
    compare_block(logits, teacher_logits, index, options, wants_gradient, sums);
    if (wants_gradient) {
      backward_block(cap_slope.defined() ? logits.mul_(cap_slope) : logits, rows, index, head, sums);
    }
  }
}

void check_lazy_logits(const char* name, const LazyLogits& logits, const at::Tensor& mask) {
  if (logits.hidden.dim() != 2 || logits.hidden.size(1) != logits.head.columns() || mask.dim() != 1 ||
      mask.size(0) != logits.hidden.size(0) || mask.scalar_type() != at::kBool) {
    fail(
        "linear_kl_divergence: expected the {}'s hidden [tokens, dim] and head [vocab, dim], and mask [tokens] bool; got {}, {} "
        "and {} {}",
        name, logits.hidden.sizes(), logits.head.tensor.sizes(), mask.sizes(), c10::toString(mask.scalar_type()));
  }
}

}  // namespace

KlDivergence linear_kl_divergence(const LazyLogits& student, const LazyLogits& teacher, const at::Tensor& mask,
                                  const KlOptions& options) {
  check_lazy_logits("student", student, mask);
  check_lazy_logits("teacher", teacher, mask);
  const at::Tensor &hidden = student.hidden, &weight = student.head.tensor;
  const at::Tensor token_rows = student.head.token_rows ? student.head.token_rows->values : at::Tensor();
  const auto zeros = [&](at::IntArrayRef shape) { return at::zeros(shape, hidden.options().dtype(at::kFloat)); };
  KlSums sums{.forward = zeros(mask.sizes()), .reverse = zeros(mask.sizes())};
  if (needs_gradient({hidden, token_rows})) {
    sums.grad_hidden = zeros(hidden.sizes());
    sums.grad_token_rows = token_rows.defined() ? zeros(token_rows.sizes()) : at::Tensor();
  }
  if (needs_gradient({weight})) {
    sums.grad_weight = at::zeros(weight.sizes(), hidden.options().dtype(gradient_dtype(weight)));
  }
  run_kl_blocks(student, teacher, mask, options, sums);

  // The gradients are scaled in place and moved out, because autograd copies those that others still hold.
  auto backward = [dtype = hidden.scalar_type(),
                   gradients = std::vector{std::move(sums.grad_hidden), std::move(sums.grad_weight),
                                           std::move(sums.grad_token_rows)}](at::TensorList grad) mutable {
    std::vector<at::Tensor> scaled = std::move(gradients);
    for (at::Tensor& gradient : scaled) {
      gradient = gradient.defined() ? gradient.mul_(grad[0]) : gradient;
    }
    scaled[0] = scaled[0].defined() ? scaled[0].to(dtype) : scaled[0];
    return scaled;
  };
  const at::Tensor loss = (options.is_reverse ? sums.reverse : sums.forward).sum();
  return {.loss = with_gradient("linear_kl_divergence", {hidden, weight, token_rows}, {loss}, std::move(backward))[0],
          .forward = sums.forward,
          .reverse = sums.reverse};
}

}  // namespace rhea::ops
