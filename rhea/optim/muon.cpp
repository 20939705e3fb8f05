// Jordan et al., "Muon: An optimizer for hidden layers in neural networks", 2024, with the arithmetic of torch.optim.Muon.
//
// A Newton-Schulz iteration costs 4 m^2 n + 2 m^3 FLOPs for sides m <= n. With five iterations, a square matrix and T tokens per
// step, that adds 5 m / T to the matrix's forward and backward passes. Stacked experts are left to AdamW.
#include "rhea/ops/gemm.h"
#include "rhea/optim/clip.h"
#include "rhea/optim/optimizer.h"
#include "rhea/optim/tensor_tasks.h"

#include <algorithm>
#include <cmath>

namespace rhea {
namespace {

// Returns beta * c + alpha * a b, rounded once to the dtype of c.
at::Tensor addmm_rounded(const at::Tensor& c, const at::Tensor& a, const at::Tensor& b, double beta, double alpha) {
  const at::Tensor product = ops::multiply(a, b, at::kFloat);
  if (alpha != 1) {
    product.mul_(alpha);
  }
  return product.add_(c, beta).to(c.scalar_type());
}

// Moves the singular values of a matrix close to 1 with a quintic Newton-Schulz iteration.
at::Tensor orthogonalize(const at::Tensor& matrix, std::int64_t steps) {
  constexpr double kA = 3.4445, kB = -4.7750, kC = 2.0315, kLeastNorm = 1e-7;
  const at::ScalarType dtype = matrix.scalar_type();
  const bool is_tall = matrix.size(0) > matrix.size(1);
  at::Tensor x = matrix.div(total_norm({matrix}).to(dtype).clamp_min(kLeastNorm));
  for (std::int64_t step = 0; step < steps; ++step) {
    // The Gram matrix of the shorter side is the cheaper one.
    const at::Tensor gram = is_tall ? ops::multiply(x.t(), x, dtype) : ops::multiply(x, x.t(), dtype);
    const at::Tensor polynomial = addmm_rounded(gram, gram, gram, kB, kC);
    x = is_tall ? addmm_rounded(x, x, polynomial, kA, 1) : addmm_rounded(x, polynomial, x, kA, 1);
  }
  return x;
}

class MuonRule final : public UpdateRule {
 public:
  explicit MuonRule(const MuonOptions& options) : options_(options) {}

  std::vector<std::string> state_names() const override { return {"momentum_buffer"}; }

  bool is_shardable(std::string_view /*name*/) const override { return false; }
  bool is_per_parameter(std::string_view /*name*/) const override { return true; }

  void apply(const GroupUpdate& update) const override {
    for_each_tensor(update.parameters, [&](std::size_t i) {
      const at::Tensor &weight = update.parameters[i], &gradient = update.gradients[i], &momentum = update.state[0][i];
      momentum.lerp_(gradient, 1 - options_.momentum);
      const at::Tensor direction =
          orthogonalize(gradient.lerp(momentum, options_.momentum).to(options_.dtype), options_.ns_steps);
      weight.mul_(1 - update.lr * update.weight_decay).add_(direction, -update.lr * lr_adjustment(weight));
    });
  }

 private:
  double lr_adjustment(const at::Tensor& weight) const {
    const auto rows = static_cast<double>(weight.size(0)), columns = static_cast<double>(weight.size(1));
    return options_.match_rms_adamw ? 0.2 * std::sqrt(std::max(rows, columns)) : std::sqrt(std::max(1.0, rows / columns));
  }

  MuonOptions options_;
};

}  // namespace

std::shared_ptr<const UpdateRule> muon(const MuonOptions& options) {
  return std::make_shared<MuonRule>(options);
}

}  // namespace rhea
