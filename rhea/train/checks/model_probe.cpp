#include "rhea/train/checks/model_probe.h"

#include "rhea/distributed/process_group.h"
#include "rhea/models/model.h"
#include "rhea/models/moe_linear.h"
#include "rhea/models/probe.h"
#include "rhea/ops/device/host_copy.h"
#include "rhea/parallel/exchange.h"
#include "rhea/parallel/layout.h"
#include "rhea/parallel/pipeline.h"

#include <c10/core/GradMode.h>
#include <fmt/format.h>

#include <cmath>

namespace rhea {
namespace {

// In a mixture, rounding may send a token to another expert, which changes that token far more than the others.
double typical_distance(const at::Tensor& a, const at::Tensor& b, const Model& model) {
  const at::Tensor distances = a.sub(b).abs();
  return (moe_linears(model).empty() ? distances.mean() : distances.median()).item<double>();
}

}  // namespace

at::Tensor run_one_pass(const Layout& layout, const std::function<at::Tensor()>& pass) {
  const c10::NoGradGuard no_grad;
  if (layout.exchange) {
    layout.exchange->reshard();
  }
  release_weights(layout);
  if (!layout.pipeline) {
    return pass();
  }
  at::Tensor result;
  layout.pipeline->run(1, [&](int /*microbatch*/, bool /*is_last_stage*/) { return result = pass(); });
  ProcessGroup& stages = layout.pipeline->group();
  stages.broadcast(result, stages.size() - 1);
  return result;
}

ModelProbe::ModelProbe(Model& trained, const Layout& layout, std::int64_t length)
    : tokens_(random_tokens(length, trained.shape().vocab_size)),
      logprobs_(run_one_pass(layout, [&] { return run(trained); })),
      device_(trained.device()),
      is_alone_(!layout.is_sharded()) {}

at::Tensor ModelProbe::run(Model& model) const {
  const c10::NoGradGuard no_grad;
  const ModelInputs inputs{.tokens = ops::to_device(tokens_, model.device()), .document_starts = {}};
  return model.token_logprobs(inputs, ops::to_device(tokens_.roll(-1, 1), model.device())).cpu().contiguous();
}

std::string ModelProbe::difference(Model& other, bool is_rounded) const {
  constexpr double kFloatRounding = 1e-5;     // relative, for another order of summation
  const double margin = is_rounded ? 12 : 4;  // stochastic rounding of the weights adds to that of the pass
  at::Tensor coarse = run(other);
  const double distance = typical_distance(logprobs_, coarse, other);
  const double size = logprobs_.abs().mean().item<double>();
  if (is_alone_ && distance <= kFloatRounding * size) {
    return {};
  }
  for (Parameter& parameter : other.parameters()) {
    parameter.formats = {};
  }
  if (is_rounded || other.device() != device_) {
    other.set_compute_dtype(at::kBFloat16);
    coarse = run(other);
  }
  other.set_compute_dtype(at::kFloat);
  const double tolerance = (kFloatRounding * size) + (margin * typical_distance(coarse, run(other), other));
  if (distance <= tolerance || !std::isfinite(size)) {  // random tokens may overflow float16
    return {};
  }
  return fmt::format("log-probabilities differ by {:.2g} on average, where rounding explains {:.1g}", distance, tolerance);
}

}  // namespace rhea
