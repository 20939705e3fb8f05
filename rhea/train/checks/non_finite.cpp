#include "rhea/train/checks/non_finite.h"

#include "rhea/distributed/process_group.h"
#include "rhea/parallel/layout.h"
#include "rhea/train/checks/model_probe.h"

#include <c10/util/ScopeExit.h>
#include <fmt/format.h>

#include <algorithm>

namespace rhea {
namespace {

bool has_non_finite(const at::Tensor& values) {
  return values.defined() && values.is_floating_point() && !values.isfinite().all().item<bool>();
}

}  // namespace

std::string first_non_finite_part(Model& model, std::span<const Microbatch> microbatches, const Layout& layout) {
  const std::int64_t last = model.shape().layers + 1;
  std::int64_t first = last + 1;
  release_weights(layout);
  // What an outer hook adds to an output shows in the next input.
  model.hooks().push_back(
      {.part = [&first](std::int64_t part, const at::Tensor& x, const Model::Context&, const Model::Body& next) {
        first = has_non_finite(x) ? std::min(first, part - 1) : first;
        at::Tensor y = next(x);
        first = has_non_finite(y) ? std::min(first, part) : first;
        return y;
      }});
  model.set_training(true);
  const auto restore = c10::make_scope_exit([&model] {
    model.set_training(false);
    model.hooks().pop_back();
  });
  for (const Microbatch& batch : microbatches) {
    run_one_pass(layout, [&] { return model.loss_sum(batch.inputs, batch.labels).cpu(); });
  }
  first = -all_reduce(*layout.ranks, -first, ReduceOp::kMax);
  if (first > last) {
    return {};
  }
  if (first == last) {
    return "the final norm";
  }
  return first == 0 ? "the embedding" : fmt::format("layer {}", first - 1);
}

}  // namespace rhea
