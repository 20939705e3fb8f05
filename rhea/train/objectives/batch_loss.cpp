#include "rhea/train/objectives/batch_loss.h"

#include "rhea/core/error.h"
#include "rhea/core/random.h"
#include "rhea/ops/device/host_copy.h"
#include "rhea/ops/random/generator.h"

#include <ATen/TensorOperators.h>
#include <ATen/ops/cat.h>
#include <ATen/ops/tensor.h>
#include <ATen/ops/zeros.h>
#include <c10/util/ScopeExit.h>
#include <fmt/ranges.h>
#include <torch/csrc/autograd/autograd.h>
#include <torch/csrc/autograd/function.h>

#include <set>
#include <utility>

namespace rhea {
namespace {

// Carries the state in the normalizer, because wrappers such as with_dropout() replace Objective::evaluate.
struct CountOfBatchLoss {
  std::shared_ptr<BatchLoss> loss;
  std::int64_t operator()(const Microbatch& microbatch) const { return std::ssize(microbatch.examples); }
};

// Returns the first of the ranks that compute the same microbatches.
std::int64_t first_rank_of_examples(const Layout& layout) {
  std::int64_t rank = layout.ranks->rank();
  for (ProcessGroup* group : {layout.tensor, layout.context}) {
    if (group != nullptr) {
      rank = all_reduce(*group, rank, ReduceOp::kMin);
    }
  }
  return rank;
}

// Returns the rows of all data-parallel ranks, as a sum with zeros: they need not have equally many.
at::Tensor concatenate_ranks(const at::Tensor& own, std::int64_t first, std::int64_t rows, const Layout& layout) {
  std::vector<std::int64_t> shape = own.sizes().vec();
  shape.front() = rows;
  at::Tensor all = own.new_zeros(shape);
  if (layout.reports_loss()) {
    all.narrow(0, first, own.size(0)).copy_(own);
  }
  layout.ranks->all_reduce(all, ReduceOp::kSum);
  return all;
}

at::Tensor on_device(const at::Tensor& values, at::Device device) {
  return device.is_cpu() ? values : ops::to_device(values, device);
}

// Counts the tensors that a backward pass would give a gradient.
std::size_t count_leaves(const at::Tensor& loss) {
  std::set<const torch::autograd::Node*> seen;
  std::vector<const torch::autograd::Node*> waiting = {loss.grad_fn().get()};
  std::size_t leaves = 0;
  while (!waiting.empty()) {
    const torch::autograd::Node* node = waiting.back();
    waiting.pop_back();
    if (node == nullptr || !seen.insert(node).second) {
      continue;
    }
    leaves += node->next_edges().empty() ? 1 : 0;
    for (const torch::autograd::Edge& edge : node->next_edges()) {
      waiting.push_back(edge.function.get());
    }
  }
  return leaves;
}

}  // namespace

BatchLoss::BatchLoss(FeatureFunction encode, BatchLossFunction loss, std::int64_t validation_batch_size, std::size_t metrics)
    : encode_(std::move(encode)), loss_(std::move(loss)), validation_batch_size_(validation_batch_size), metrics_(metrics) {}

BatchLoss::Pass::Pass(BatchLoss* loss, const Layout& layout, std::uint64_t seed) : loss_(loss) {
  if (loss == nullptr) {
    return;
  }
  if (layout.pipeline) {
    fail_usage("batch_objective() cannot be used with pipeline parallelism: only the last stage has features");
  }
  loss->step_ = {.layout = &layout, .seed = seed};
}

BatchLoss::Pass::~Pass() {
  if (loss_ != nullptr) {
    loss_->step_ = {};
  }
}

ObjectiveSums BatchLoss::evaluate(Model& model, const Microbatch& microbatch) {
  if (step_.layout == nullptr) {
    fail_usage("a batch_objective() needs the whole step: pass it to compute_gradients() or validate(), with its own normalizer");
  }
  const at::Tensor features = encode_(model, microbatch).to(at::kFloat);
  const std::int64_t examples = std::ssize(microbatch.examples);
  if (features.dim() == 0 || features.size(0) != examples) {
    fail_usage("batch_objective: a microbatch of {} examples has features of the shape {}", examples, features.sizes().vec());
  }
  ObjectiveSums sums = zeros(features.device());
  if (!step_.gradient.defined()) {
    collect(microbatch, features);
    if (!step_.has_backward) {
      return sums;
    }
    sums = differentiate();
  }
  const at::Tensor pushed = (features * step_.gradient.narrow(0, step_.first_row.at(&microbatch), examples)).sum();
  sums.loss = sums.loss + (pushed - pushed.detach());
  return sums;
}

void BatchLoss::collect(const Microbatch& microbatch, const at::Tensor& features) {
  step_.first_row[&microbatch] = std::ssize(step_.indices);
  step_.features.push_back(features.detach());
  std::ranges::transform(microbatch.examples, std::back_inserter(step_.indices), &ExampleRecord::document);
}

BatchLoss::Examples BatchLoss::gather_examples() {
  const Layout& layout = *step_.layout;
  const std::int64_t own = std::ssize(step_.indices);
  const std::int64_t place = first_rank_of_examples(layout);
  at::Tensor counts = at::zeros({layout.ranks->size()}, at::kLong);
  counts[place] = own;
  layout.ranks->all_reduce(counts, ReduceOp::kMax);
  const auto first = counts.narrow(0, 0, place).sum().item<std::int64_t>();
  const auto rows = counts.sum().item<std::int64_t>();
  const at::Tensor features = concatenate_ranks(at::cat(step_.features), first, rows, layout);
  const auto [indices, order] = concatenate_ranks(at::tensor(step_.indices, at::kLong), first, rows, layout).sort(true, 0, false);
  step_.own_rows = on_device(order.argsort().narrow(0, first, own), features.device());
  return {.features = features.index_select(0, on_device(order, features.device())), .indices = indices};
}

// Every rank draws the same random numbers here, and its microbatch's own afterwards.
ObjectiveSums BatchLoss::loss_of(const Examples& examples) const {
  const at::Device device = examples.features.device();
  const auto resume = c10::make_scope_exit([before = ops::GeneratorStates(device)] { before.restore(); });
  ops::seed_generators(device, stream_key(step_.seed, "batch loss"));
  return loss_(examples.features, examples.indices);
}

// Returns this rank's share of the loss, whose graph reaches the parameters that the loss itself uses, if any.
ObjectiveSums BatchLoss::differentiate() {
  const Examples all = gather_examples();
  const at::Tensor leaf = all.features.detach().set_requires_grad(true);
  ObjectiveSums sums = loss_of({.features = leaf, .indices = all.indices});
  const bool has_parameters = count_leaves(sums.loss) > 1;
  const at::Tensor gradient = torch::autograd::grad({sums.loss}, {leaf}, {}, /*retain_graph=*/has_parameters).front();
  step_.gradient = gradient.index_select(0, step_.own_rows);
  const double share = static_cast<double>(step_.indices.size()) / static_cast<double>(leaf.size(0));
  sums.loss = (has_parameters ? sums.loss : sums.loss.detach()) * share;
  for (at::Tensor& metric : sums.metrics) {
    metric = metric.detach().to(at::kFloat) * share;
  }
  return sums;
}

double BatchLoss::score_groups(NamedMetrics& metrics) {
  const Examples all = gather_examples();
  const bool reports = step_.layout->ranks->rank() == 0;
  double sum = 0;
  for (std::int64_t first = 0; first < all.indices.size(0); first += validation_batch_size_) {
    const std::int64_t end = first + validation_batch_size_;
    const ObjectiveSums sums =
        loss_of({.features = all.features.slice(0, first, end), .indices = all.indices.slice(0, first, end)});
    if (reports) {
      sum += sums.loss.item<double>();
      add_metrics(metrics, sums);
    }
  }
  return sum;
}

ObjectiveSums BatchLoss::zeros(at::Device device) const {
  const at::Tensor zero = at::zeros({}, at::TensorOptions(at::kFloat).device(device));
  return {.loss = zero, .metrics = std::vector(metrics_, zero)};
}

BatchLoss* batch_loss_of(const Objective& objective) {
  const auto* count = objective.normalizer.target<CountOfBatchLoss>();
  return count != nullptr ? count->loss.get() : nullptr;
}

Objective batch_objective(FeatureFunction encode, BatchLossFunction loss, std::int64_t validation_batch_size,
                          std::vector<std::string> metric_names) {
  if (validation_batch_size < 1) {
    fail_usage("batch_objective: validation_batch_size = {}, but a group needs at least one example", validation_batch_size);
  }
  const auto state = std::make_shared<BatchLoss>(std::move(encode), std::move(loss), validation_batch_size, metric_names.size());
  return {.metric_names = std::move(metric_names),
          .normalizer = CountOfBatchLoss{state},
          .evaluate = [state](Model& model, const Microbatch& microbatch) { return state->evaluate(model, microbatch); }};
}

}  // namespace rhea
