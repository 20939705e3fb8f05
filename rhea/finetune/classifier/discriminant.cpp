#include "rhea/finetune/classifier/discriminant.h"

#include "rhea/core/stop_signal.h"

#include <ATen/TensorOperators.h>
#include <ATen/ops/cholesky_solve.h>
#include <ATen/ops/eye.h>
#include <ATen/ops/linalg_cholesky.h>
#include <ATen/ops/zeros.h>

#include <array>
#include <cmath>

namespace rhea {
namespace {

constexpr std::array kShrinkages = {10.0, 3.0, 1.0, 0.3};  // of equals, the first suffers least from quantization

at::Tensor solve_with_ridge(const at::Tensor& matrix, double ridge, const at::Tensor& right) {
  return at::cholesky_solve(right, at::linalg_cholesky(matrix + (ridge * at::eye(matrix.size(0), matrix.options()))));
}

// The states, centered and scaled so that an average row has length 1. That takes no label.
struct Standardized {
  at::Tensor one;
  at::Tensor center;
  at::Tensor scale;
  at::Tensor ones;  // [rows]: the states along `one`
  at::Tensor z;     // [rows, dim]

  explicit Standardized(const at::Tensor& x) : center(x.mean(0)) {
    const at::Tensor gram = x.t().mm(x);
    one = solve_with_ridge(gram, 1e-2 * gram.diag().mean().item<double>(), x.sum(0).unsqueeze(1)).squeeze(1);
    one = one / center.dot(one);
    ones = x.mv(one);
    const at::Tensor spread = x.std(0);
    scale = spread + (0.1 * spread.mean());
    scale = scale * (spread / scale).norm();
    z = (x - ones.outer(center)) / scale;
  }
};

// Sums over rows, so that those of a fold can be subtracted.
struct LabelMoments {
  at::Tensor counts;  // [labels]
  at::Tensor sums;    // [labels, dim]
  at::Tensor gram;    // [dim, dim]

  static LabelMoments of(const at::Tensor& z, const at::Tensor& labels, std::int64_t num_labels) {
    return {.counts = labels.bincount({}, num_labels).to(at::kDouble),
            .sums = at::zeros({num_labels, z.size(1)}, z.options()).index_add_(0, labels, z),
            .gram = z.t().mm(z)};
  }

  [[nodiscard]] LabelMoments without(const LabelMoments& part) const {
    return {.counts = counts - part.counts, .sums = sums - part.sums, .gram = gram - part.gram};
  }
};

// logits = sharpness * (z @ weight.T + bias) + prior
struct LinearScores {
  at::Tensor weight;
  at::Tensor bias;
  at::Tensor prior;

  LinearScores(const LabelMoments& moments, double shrinkage) : prior(moments.counts.log()) {
    const at::Tensor means = moments.sums / moments.counts.unsqueeze(1);
    weight = solve_with_ridge(moments.gram - means.t().mm(moments.sums), shrinkage, means.t()).t();
    bias = (weight * means).sum(1) / -2;
  }
};

struct FoldScores {
  at::Tensor scores;  // [rows, labels]
  at::Tensor priors;
};

std::vector<FoldScores> score_folds(const Standardized& x, const LabelledStates& rows, const LabelMoments& all) {
  const std::array sizes = {x.z.size(0), all.counts.size(0)};
  std::vector<FoldScores> by_shrinkage(kShrinkages.size());
  for (FoldScores& each : by_shrinkage) {
    each = {.scores = at::zeros(sizes, x.z.options()), .priors = at::zeros(sizes, x.z.options())};
  }
  for (std::int64_t fold = 0; fold < kFolds; ++fold) {
    throw_if_stop_requested();
    const at::Tensor held_out = rows.folds.eq(fold).nonzero().squeeze(1);
    const at::Tensor z = x.z.index_select(0, held_out);
    const at::Tensor ones = x.ones.index_select(0, held_out);
    const LabelMoments rest = all.without(LabelMoments::of(z, rows.labels.index_select(0, held_out), sizes[1]));
    for (std::size_t i = 0; i < kShrinkages.size(); ++i) {
      const LinearScores fitted(rest, kShrinkages.at(i));
      by_shrinkage[i].scores.index_copy_(0, held_out, z.mm(fitted.weight.t()) + ones.outer(fitted.bias));
      by_shrinkage[i].priors.index_copy_(0, held_out, ones.outer(fitted.prior));
    }
  }
  return by_shrinkage;
}

struct Temperature {
  double sharpness = 0;
  double loss = HUGE_VAL;
  at::Tensor log_probabilities = {};
};

// The loss is convex in the sharpness. Where the folds make no mistake it falls forever, but n rows cannot vouch for less than
// 1/n. The scores shrink as the scatter matrix grows, so the best sharpness is about the number of rows.
Temperature fit_temperature(const at::Tensor& scores, const at::Tensor& priors, const at::Tensor& labels) {
  constexpr int kSteps = 120;
  constexpr double kDecadesPerStep = 4.5 / 59;
  const double least_loss = 1 / static_cast<double>(labels.size(0));
  Temperature best;
  for (int step = 0; step < kSteps; ++step) {
    const double sharpness = std::pow(10, kDecadesPerStep * step);
    const at::Tensor log_probabilities = ((sharpness * scores) + priors).log_softmax(1);
    const double loss = std::max(least_loss, -log_probabilities.gather(1, labels.unsqueeze(1)).mean().item<double>());
    if (loss >= best.loss) {
      break;
    }
    best = {.sharpness = sharpness, .loss = loss, .log_probabilities = log_probabilities};
  }
  return best;
}

}  // namespace

Discriminant fit_discriminant(const LabelledStates& rows) {
  const Standardized x(rows.states);
  const LabelMoments all = LabelMoments::of(x.z, rows.labels, rows.labels.max().item<std::int64_t>() + 1);
  const std::vector<FoldScores> folds = score_folds(x, rows, all);
  const at::Tensor scored = rows.folds.ne(kNoFold).nonzero().squeeze(1);
  Temperature best;
  double shrinkage = 0;
  for (std::size_t i = 0; i < folds.size(); ++i) {
    Temperature each = fit_temperature(folds[i].scores.index_select(0, scored), folds[i].priors.index_select(0, scored),
                                       rows.labels.index_select(0, scored));
    if (each.loss < best.loss) {
      best = std::move(each);
      shrinkage = kShrinkages.at(i);
    }
  }
  const LinearScores fitted(all, shrinkage);
  const at::Tensor unscaled = best.sharpness * fitted.weight / x.scale;
  const at::Tensor bias = (best.sharpness * fitted.bias) + fitted.prior - unscaled.mv(x.center);
  const at::Tensor weight = unscaled + bias.outer(x.one);
  return {.weight = weight - weight.mean(0),
          .one = x.one,
          .probabilities = best.log_probabilities.exp(),
          .loss = best.loss,
          .shrinkage = shrinkage};
}

}  // namespace rhea
