#include "rhea/train/gradients.h"

#include "rhea/core/error.h"
#include "rhea/core/flops/flop_counter.h"
#include "rhea/core/hash.h"
#include "rhea/core/random.h"
#include "rhea/distributed/process_group.h"
#include "rhea/models/base_weights.h"
#include "rhea/models/blocks/router_statistics.h"
#include "rhea/models/decoder.h"
#include "rhea/models/model.h"
#include "rhea/ops/device/host_copy.h"
#include "rhea/ops/random/generator.h"
#include "rhea/optim/clip.h"
#include "rhea/parallel/pipeline.h"
#include "rhea/parallel/step_gradients.h"
#include "rhea/train/memory/device_memory.h"
#include "rhea/train/mixed_precision.h"
#include "rhea/train/objectives/batch_loss.h"
#include "rhea/train/objectives/idle_rank.h"
#include "rhea/train/objectives/label_weights.h"
#include "rhea/train/objectives/replay.h"
#include "rhea/train/objectives/step_counts.h"

#include <ATen/TensorOperators.h>
#include <ATen/ops/zeros.h>

#include <algorithm>
#include <iterator>
#include <limits>
#include <numeric>

#include <c10/util/ScopeExit.h>
#include <fmt/ranges.h>

namespace rhea {
namespace {

// The head's gradient is made in the forward pass already, and is no activation.
std::int64_t head_gradient_bytes(const Model& model) {
  const at::Tensor& head = model.output_weight().tensor;
  return head.requires_grad() ? static_cast<std::int64_t>(head.nbytes()) : 0;
}

void clear_gradients(Model& model) {
  for (Parameter& parameter : model.parameters()) {
    parameter.tensor.mutable_grad().reset();
    parameter.kept().mutable_grad().reset();
  }
}

std::uint64_t hash_of_values(const at::Tensor& tensor) {
  const at::Tensor values = ops::on_host(tensor).contiguous();
  return xxh64({static_cast<const char*>(values.const_data_ptr()), values.nbytes()});
}

// Names the random numbers of a microbatch. One from a loader draws the same on whichever data-parallel rank it runs, and other
// examples with the same tokens draw others. Empty: the generators continue.
std::string name_of_noise(const Microbatch& microbatch, const Layout& layout) {
  if (!microbatch.row_hashes.empty()) {
    std::vector<std::int64_t> documents;
    std::ranges::transform(microbatch.examples, std::back_inserter(documents), &ExampleRecord::document);
    return fmt::format("{} {}", microbatch.row_hashes, documents);
  }
  if (layout.ranks->size() == layout.model_parallel_size()) {
    return {};
  }
  // The ranks that split a microbatch must draw alike, and only its tokens tell them from the others.
  const std::uint64_t rank = layout.loss_copies() > 1 ? hash_of_values(microbatch.inputs.tokens) : layout.ranks->rank();
  return fmt::format("{} {}", rank, ops::draw_seed());
}

std::uint16_t hash_of_trained_set(const Model& model) {
  std::string flags;
  for (const Parameter& parameter : model.parameters()) {
    flags += parameter.is_trained() ? '1' : '0';
  }
  return static_cast<std::uint16_t>(xxh64(flags));
}

void require_graph(bool has_graph, ProcessGroup& ranks) {
  if (all_reduce(ranks, static_cast<std::int64_t>(has_graph), ReduceOp::kMax) == 0) {
    fail_usage("compute_gradients: the loss depends on no trained parameter. Is it detached, or computed under a NoGradGuard?");
  }
}

RouterStatistics* router_statistics_of(const Model& model) {
  const auto* decoder = dynamic_cast<const Decoder*>(&model);
  return decoder != nullptr ? decoder->router_statistics() : nullptr;
}

// Adds the metrics as sums over this rank's items, as an objective's are.
void apply_router_statistics(RouterStatistics& statistics, ProcessGroup& ranks, StepLosses& losses) {
  at::Tensor sums = statistics.take_sums();
  ranks.all_reduce(sums, ReduceOp::kSum);
  statistics.set_bias_gradients(sums);
  for (const auto& [name, value] : statistics.summarize(sums)) {
    losses.metrics.emplace_back(name, value * static_cast<double>(losses.valid_labels));
  }
}

// One step's forward and backward passes.
struct Accumulation {
  Model& model;
  const Layout& layout;
  MixedPrecision& precision;
  const Objective& objective;
  StepLosses& losses;
  std::vector<ObjectiveSums>& metrics;  // of each microbatch; read after the last, so that a GPU's queue stays full
  double step_normalization;            // of label weights, for the reported loss
  double gradient_normalization;
  double auxiliary_weight;
  std::uint64_t seed;
  bool& has_graph;  // any of this rank's losses

  // Adds the sums to the step's, and returns this microbatch's share of the step's loss.
  at::Tensor record(const ObjectiveSums& sums) const {
    std::ranges::transform(sums.metrics, std::back_inserter(metrics.emplace_back().metrics),
                           [](const at::Tensor& metric) { return ops::with_host_copy(metric.detach()); });
    losses.loss_sum += step_normalization == 1 ? sums.loss.detach() : sums.loss.detach() * step_normalization;
    const at::Tensor loss = gradient_normalization == 1 ? sums.loss : sums.loss * gradient_normalization;
    return precision.scale(loss / static_cast<double>(losses.global_valid_labels * layout.loss_copies()));
  }

  void seed_microbatch(const Microbatch& microbatch) const {
    const int stage = layout.pipeline ? layout.pipeline->group().rank() : 0;
    if (const std::string name = name_of_noise(microbatch, layout); !name.empty()) {
      ops::seed_generators(model.device(), stream_key(seed + stage, name));
    }
  }

  ObjectiveSums evaluate(const Microbatch& microbatch) const {
    seed_microbatch(microbatch);
    const RouterRecording recording(router_statistics_of(model), microbatch.labels);
    ObjectiveSums sums;
    sums.loss = model.with_auxiliary_loss(microbatch.labels, auxiliary_weight, [&] {
      sums = objective.evaluate(model, microbatch);
      return sums.loss;
    });
    require_weights_read(microbatch);
    return sums;
  }

  void forward_backward(const Microbatch& microbatch) const {
    const std::int64_t allocated = allocated_device_memory(model.device());
    const bool is_idle = objective.normalizer(microbatch) == 0;
    const auto sums = is_idle ? evaluate_idly(objective, layout, [&] { return evaluate(microbatch); }) : evaluate(microbatch);
    if (!sums) {
      return;
    }
    if (!layout.is_sharded() && microbatch.left_out == 0) {  // else matrices come and go, or it is a short one
      losses.activation_bytes =
          std::max(losses.activation_bytes, allocated_device_memory(model.device()) - allocated - head_gradient_bytes(model));
    }
    // Whether a microbatch's loss uses a trained parameter may depend on its examples, and so on the split.
    if (const at::Tensor loss = record(*sums); loss.requires_grad()) {
      has_graph = true;
      is_idle ? backward_idly(loss, model) : loss.backward();
    }
  }

  // A rank contributes by its share of the step's items. The gradients of all ranks are summed after the last microbatch, which
  // must follow.
  void regularize(const Regularizer& regularizer) const {
    if (losses.valid_labels == 0 && layout.shards == nullptr) {
      return;
    }
    const double share =
        static_cast<double>(losses.valid_labels) / static_cast<double>(losses.global_valid_labels * layout.loss_copies());
    begin_microbatch(layout, /*is_last=*/false);
    precision.scale(regularizer(model) * share).backward();
    end_microbatch(layout, model, /*is_last=*/false);
  }

  // Leaves the generators in the same state on all ranks, whatever each has drawn.
  void run(const std::vector<const Microbatch*>& microbatches) const {
    const auto leave = c10::make_scope_exit([this, was_training = model.is_training()] { model.set_training(was_training); });
    model.set_training(true);
    BatchLoss* batch_loss = batch_loss_of(objective);
    const BatchLoss::Pass pass(batch_loss, layout, seed);
    if (batch_loss != nullptr && !microbatches.empty()) {
      encode_ahead(*batch_loss, microbatches);
    }
    layout.pipeline ? run_pipelined(microbatches) : run_in_turn(microbatches);
    ops::seed_generators(model.device(), seed);
  }

  // The first microbatch's own pass completes the step's features.
  void encode_ahead(BatchLoss& batch_loss, std::span<const Microbatch* const> microbatches) const {
    release_weights(layout);
    for (const Microbatch* microbatch : microbatches.subspan(1)) {
      seed_microbatch(*microbatch);
      run_without_gradients(layout, [&] { objective.evaluate(model, *microbatch); });
    }
    batch_loss.begin_backward();
  }

  void run_in_turn(const std::vector<const Microbatch*>& microbatches) const {
    for (const Microbatch* microbatch : microbatches) {
      const bool is_last = microbatch == microbatches.back();
      begin_microbatch(layout, is_last);
      forward_backward(*microbatch);
      end_microbatch(layout, model, is_last);
    }
  }

  void run_pipelined(const std::vector<const Microbatch*>& microbatches) const {
    if (microbatches.empty()) {
      return;
    }
    begin_pipelined_step(layout);
    layout.pipeline->run(static_cast<int>(microbatches.size()), [&](int i, bool is_last_stage) {
      const ObjectiveSums sums = evaluate(*microbatches[i]);
      return is_last_stage ? record(sums) : at::Tensor();
    });
    end_microbatch(layout, model, /*is_last=*/true);
  }
};

// The auxiliary loss is a mean over target tokens, whatever items the objective counts.
double auxiliary_weight(const Model& model, std::span<const Microbatch> microbatches, const Layout& layout,
                        const StepLosses& losses) {
  if (!model.shape().has_auxiliary_loss) {
    return 0;
  }
  const std::vector<std::int64_t> counts = count_globally(Objective(), microbatches, *layout.ranks).items;
  const std::int64_t labels = std::reduce(counts.begin(), counts.end()) / layout.model_parallel_size();
  return static_cast<double>(losses.global_valid_labels) / static_cast<double>(std::max<std::int64_t>(labels, 1));
}

at::Tensor norm_over_ranks(const Model& model, const Layout& layout, double norm_type,
                           const std::function<at::Tensor(const Parameter&)>& select) {
  std::vector<at::Tensor> sharded, whole;
  for (const Parameter& parameter : model.parameters()) {
    if (const at::Tensor values = select(parameter); values.defined() && !parameter.placement.is_copy) {
      (parameter.is_sharded() ? sharded : whole).push_back(values);
    }
  }
  const at::Tensor of_whole = part_of_norm(whole, norm_type);
  if (!layout.is_sharded()) {
    return norm_from_parts(of_whole, norm_type);
  }
  at::Tensor total =
      sharded.empty() ? at::zeros({}, of_whole.options().device(model.device())) : part_of_norm(sharded, norm_type);
  const bool is_sum = norm_type == 2.0;
  if (!is_sum) {  // not every maximum over ranks keeps a NaN
    constexpr double kInfinity = std::numeric_limits<double>::infinity();
    total.nan_to_num_(kInfinity, kInfinity);
  }
  for (ProcessGroup* group : {layout.shards, layout.tensor, layout.pipeline ? &layout.pipeline->group() : nullptr}) {
    if (group != nullptr) {
      group->all_reduce(total, is_sum ? ReduceOp::kSum : ReduceOp::kMax);
    }
  }
  return norm_from_parts(is_sum ? total + of_whole : total.maximum(of_whole), norm_type);
}

}  // namespace

at::Tensor cross_entropy(Model& model, const Microbatch& microbatch) {
  const at::Tensor weights = label_weights(microbatch);
  if (!weights.defined()) {
    return model.loss_sum(microbatch.inputs, microbatch.labels);
  }
  if (model.shape().has_auxiliary_loss) {
    fail_usage("dataset.weight_column does not work with a mixture of experts with load balancing");
  }
  return -(model.token_logprobs(microbatch.inputs, microbatch.labels) * weights).sum();
}

Objective objective_of(const LossFunction& loss) {
  Objective objective;
  objective.evaluate = [&loss](Model& model, const Microbatch& batch) { return ObjectiveSums{.loss = loss(model, batch)}; };
  return objective;
}

StepLosses compute_gradients(Model& model, std::span<const Microbatch> microbatches, const Layout& layout,
                             MixedPrecision& precision, const LossFunction& loss_function) {
  return compute_gradients(model, microbatches, layout, precision, objective_of(loss_function));
}

StepLosses compute_gradients(Model& model, std::span<const Microbatch> microbatches, const Layout& layout,
                             MixedPrecision& precision, const Objective& objective) {
  return compute_regularized_gradients(model, microbatches, layout, precision, objective, /*regularizer=*/{});
}

StepLosses compute_regularized_gradients(Model& model, std::span<const Microbatch> microbatches, const Layout& layout,
                                         MixedPrecision& precision, const Objective& objective, const Regularizer& regularizer) {
  clear_gradients(model);
  if (RouterStatistics* statistics = router_statistics_of(model)) {
    statistics->take_sums();  // of a step that has failed
  }
  require_frozen_base(model);
  const auto counter = std::make_shared<FlopCounter>();
  const FlopCounting counting(counter);
  const auto [items, needed, weight, are_frozen_alike] =
      count_globally(objective, microbatches, *layout.ranks, hash_of_trained_set(model));
  if (!are_frozen_alike) {
    fail_usage("compute_gradients: the ranks train different parameters. Freeze and unfreeze the same ones on every rank");
  }
  StepLosses losses = count_step(objective, microbatches, model.device());
  losses.global_valid_labels = std::accumulate(items.begin(), items.end(), std::int64_t{0}) / layout.model_parallel_size();
  std::vector<ObjectiveSums> metrics;
  const double step_weight = weight / static_cast<double>(layout.model_parallel_size());
  const double normalization = weight > 0 ? static_cast<double>(losses.global_valid_labels) / step_weight : 1;
  const std::optional<double> mean = dataset_mean_weight(microbatches);
  losses.weighted_labels = sum_of_weights(microbatches) * normalization;
  bool has_graph = false;
  const Accumulation accumulation{model,
                                  layout,
                                  precision,
                                  objective,
                                  losses,
                                  metrics,
                                  normalization,
                                  mean ? 1 / *mean : normalization,
                                  auxiliary_weight(model, microbatches, layout, losses),
                                  ops::draw_seed(),
                                  has_graph};
  if (regularizer && losses.global_valid_labels > 0) {
    accumulation.regularize(regularizer);
  }
  accumulation.run(losses.global_valid_labels > 0 ? needed : std::vector<const Microbatch*>());
  const std::vector<at::Tensor> gradients = gradients_of(trained_parameters(model));
  if (losses.global_valid_labels > 0 && gradients.empty() && !layout.pipeline) {
    require_graph(has_graph, *layout.ranks);
  }
  precision.unscale(gradients, *layout.ranks);
  for (const ObjectiveSums& sums : metrics) {
    add_metrics(losses.metrics, sums);
  }
  report_once(losses, layout);
  if (RouterStatistics* statistics = router_statistics_of(model)) {
    apply_router_statistics(*statistics, *layout.ranks, losses);
  }
  losses.flops = counter->flops;
  return losses;
}

StepLosses sum_of(std::span<const StepLosses> steps) {
  StepLosses sum = steps.front();
  for (const StepLosses& step : steps.subspan(1)) {
    sum.loss_sum = sum.loss_sum + step.loss_sum;
    sum.valid_labels += step.valid_labels;
    sum.global_valid_labels += step.global_valid_labels;
    sum.weighted_labels += step.weighted_labels;
    sum.tokens += step.tokens;
    sum.computed_tokens += step.computed_tokens;
    sum.flops += step.flops;
    sum.activation_bytes = std::max(sum.activation_bytes, step.activation_bytes);
    for (std::size_t i = 0; i < sum.metrics.size(); ++i) {
      sum.metrics[i].second += step.metrics.at(i).second;
    }
  }
  return sum;
}

std::vector<NamedTensor> named_parameters(const Model& model) {
  std::vector<NamedTensor> named;
  for (const Parameter& parameter : model.parameters()) {
    named.push_back({parameter.name, parameter.kept()});
  }
  return named;
}

std::vector<NamedTensor> trained_parameters(const Model& model) {
  std::vector<NamedTensor> trained;
  for (const Parameter& parameter : model.parameters()) {
    if (parameter.is_trained()) {
      trained.push_back({parameter.name, parameter.kept()});
    }
  }
  return trained;
}

at::Tensor gradient_norm(const Model& model, const Layout& layout, double norm_type) {
  require_reduced_gradients(model);
  return norm_over_ranks(model, layout, norm_type, [](const Parameter& parameter) { return parameter.kept().grad(); });
}

double full_norm(const Model& model, const Layout& layout, const std::string& name, const at::Tensor& values) {
  const auto own = std::ranges::find(model.parameters(), name, &Parameter::name);
  if (own == model.parameters().end() || (values.defined() && values.sizes() != own->kept().sizes())) {
    fail("full_norm: the model has no parameter {:?} with the shape of this tensor", name);
  }
  const auto select = [&](const Parameter& parameter) {
    return &parameter == &*own && values.defined() ? values.detach() : at::Tensor();
  };
  return norm_over_ranks(model, layout, /*norm_type=*/2.0, select).item<double>();
}

at::Tensor sharded_randn(const Model& model, const std::string& name) {
  const auto own = std::ranges::find(model.parameters(), name, &Parameter::name);
  if (own == model.parameters().end() || !model.is_checkpointed(*own)) {
    fail("sharded_randn: the model has no trainable parameter {:?}", name);
  }
  Parameter noise = *own;
  noise.initializer = Initializer::normal(1);
  materialize(noise, model.device(), ops::draw_seed());
  return noise.kept().detach();
}

void clip_gradients(Model& model, double max_norm, double norm) {
  const std::vector<at::Tensor> gradients = gradients_of(trained_parameters(model));
  if (max_norm > 0 && std::ranges::none_of(model.parameters(), &Parameter::is_sharded) && is_norm_type(gradients, norm)) {
    fail_usage(
        "clip_gradients: the third argument, {0}, must be the gradient norm, not the norm type: pass gradient_norm(model, "
        "layout, {0}).item<double>()",
        norm);
  }
  clip_(gradients, max_norm, norm);
}

}  // namespace rhea
