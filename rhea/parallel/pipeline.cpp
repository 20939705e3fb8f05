#include "rhea/parallel/pipeline.h"

#include "rhea/core/error.h"
#include "rhea/distributed/native_group.h"
#include "rhea/parallel/exchange.h"
#include "rhea/parallel/tensor_parallel.h"

#include <ATen/ops/empty.h>
#include <ATen/ops/empty_like.h>
#include <ATen/ops/zeros.h>
#include <ATen/ops/zeros_like.h>
#include <c10/core/GradMode.h>
#include <c10/util/ScopeExit.h>

#include <algorithm>
#include <limits>

namespace rhea {
namespace {

constexpr int kActivationTag = 0, kGradientTag = 1, kTiedTag = 2;

at::Tensor head_on_last_stage(const Model::HeadInputs& inputs, const Model::Head& next) {
  if (inputs.hidden.defined()) {
    return next(inputs);
  }
  return at::zeros(inputs.is_per_token ? inputs.labels.sizes() : at::IntArrayRef(), inputs.labels.options().dtype(at::kFloat));
}

}  // namespace

PipelineRunner::PipelineRunner(Model& model, ProcessGroup& group, const PipelineOptions& options, int tensor_degree)
    : model_(model),
      group_(group),
      schedule_(options.schedule),
      stages_(split_into_stages(model.shape().layers, group.size(), options)),
      tensor_degree_(tensor_degree) {}

int PipelineRunner::rank_of(std::int64_t part) const {
  const auto stage = std::ranges::find_if(stages_, [part](const PipelineStage& candidate) { return candidate.has(part); });
  return static_cast<int>(stage - stages_.begin()) % group_.size();
}

// A native group's first message on a channel blocks both ranks, which the schedule does not allow for.
void PipelineRunner::connect() {
  std::set<Channel> channels;
  for (int stage = 0; stage < last_stage(); ++stage) {
    const int rank = stage % group_.size(), next = (stage + 1) % group_.size();
    channels.insert({.from = rank, .to = next, .tag = kActivationTag});
    channels.insert({.from = next, .to = rank, .tag = kGradientTag});
  }
  if (&model_.output_weight() == &model_.input_embedding()) {
    channels.insert({.from = 0, .to = group_.size() - 1, .tag = kTiedTag});
    channels.insert({.from = group_.size() - 1, .to = 0, .tag = kTiedTag});
  }
  connect_channels(group_, model_.device(), channels);
  is_connected_ = true;
}

void PipelineRunner::run(int microbatches, const Forward& forward) {
  if (!is_connected_) {
    connect();
  }
  const bool trains = at::GradMode::is_enabled();
  Schedule schedule = build_schedule(schedule_, group_.size(), last_stage() + 1, microbatches);
  schedule = trains ? schedule : without_backward(schedule);
  Step step{.timeline = simulate(schedule, std::vector<double>(stages_.size(), 1))};
  step_ = &step;
  const auto leave = c10::make_scope_exit([this] { step_ = nullptr; });
  for (const Action& action : schedule[group_.rank()]) {
    step.action = action;
    step.passes_of_action = 0;
    post_sends(turn_of(action));
    if (action.stage == (action.is_backward ? last_stage() : 0)) {  // it receives nothing
      post_sends_of_this_action();
    }
    finish_sends(step.timeline.start(action));
    if (action.is_backward) {
      run_backward();
      continue;
    }
    const at::Tensor loss = forward(action.microbatch, action.stage == last_stage());
    if (trains && action.stage == last_stage()) {
      step.losses[action.microbatch] = loss;
    }
  }
  post_sends({std::numeric_limits<double>::infinity(), false, 0});
  finish_sends(std::numeric_limits<double>::infinity());
}

at::Tensor PipelineRunner::run_part(std::int64_t part, const at::Tensor& x, const Model::Context& context,
                                    const Model::Body& next) {
  if (step_ == nullptr) {
    fail("with pipeline parallelism the model runs only in compute_gradients() and validate(), or after gather_weights()");
  }
  const Action& action = step_->action;
  const PipelineStage& stage = stages_[action.stage];
  if (!stage.has(part)) {
    return part < stage.first_part ? x : at::Tensor();
  }
  if (part == stage.first_part && ++step_->passes_of_action > 1) {
    step_->has_several_passes = true;
  }
  at::Tensor input = x;
  if (part == stage.first_part && part > 0) {
    input = empty_activations(hidden_shape(context.batch, context.seq, model_.shape().dim, tensor_degree_));
    receive({input});
    input.set_requires_grad(at::GradMode::is_enabled());
  }
  at::Tensor output = next(input);
  if (part + 1 == stage.end_part && action.stage < last_stage()) {
    send(output.to(model_.compute_dtype()));
  }
  if (at::GradMode::is_enabled()) {
    std::vector<Pass>& passes = step_->passes[{action.stage, action.microbatch}];
    if (part == stage.first_part) {
      passes.push_back({.input = input, .output = {}, .auxiliary_loss = context.auxiliary_loss});
    }
    passes.back().output = output;
  }
  return output;
}

void PipelineRunner::run_backward() {
  const Action& action = step_->action;
  const std::vector<Pass> passes = std::move(step_->passes[{action.stage, action.microbatch}]);
  std::vector<at::Tensor> gradients;
  if (action.stage == last_stage()) {
    step_->losses.extract(action.microbatch).mapped().backward();
  } else {
    gradients = receive_gradients(passes);
  }
  for (std::size_t i = 0; i < passes.size(); ++i) {
    const Pass& pass = passes[i];
    if (!gradients.empty() && pass.output.requires_grad()) {  // a stage may be frozen
      pass.output.backward(gradients[i]);
    }
    if (action.stage > 0) {
      send(pass.input.grad().defined() ? pass.input.grad() : at::zeros_like(pass.input));
    }
    if (action.stage > 0 && pass.auxiliary_loss) {
      const at::Tensor& gradient = pass.auxiliary_loss->gradient;
      send(gradient.defined() ? gradient.to(at::kFloat).reshape(1) : pass.input.new_zeros({1}, at::kFloat));
    }
  }
}

// Returns those of the outputs.
std::vector<at::Tensor> PipelineRunner::receive_gradients(const std::vector<Pass>& passes) {
  std::vector<at::Tensor> gradients;
  std::vector<at::Tensor> messages;
  for (const Pass& pass : passes) {
    gradients.push_back(messages.emplace_back(empty_activations(pass.output.sizes())));
    if (pass.auxiliary_loss) {
      pass.auxiliary_loss->gradient = messages.emplace_back(gradients.back().new_empty({1}, at::kFloat));
    }
  }
  receive(messages);
  return gradients;
}

at::Tensor PipelineRunner::empty_activations(at::IntArrayRef shape) const {
  return at::empty(shape, at::TensorOptions(model_.compute_dtype()).device(model_.device()));
}

// To the same action of the next stage in its direction.
void PipelineRunner::send(const at::Tensor& tensor) {
  Action consumer = step_->action;
  consumer.stage += consumer.is_backward ? -1 : 1;
  step_->outbox.emplace(turn_of(consumer), std::pair(consumer, tensor.detach().contiguous()));
}

// At one time, gradients come first, and then the later stages.
PipelineRunner::Turn PipelineRunner::turn_of(const Action& consumer) const {
  return {step_->timeline.start(consumer), !consumer.is_backward, -consumer.stage};
}

void PipelineRunner::post_sends(const Turn& before) {
  auto& outbox = step_->outbox;
  while (!outbox.empty() && outbox.begin()->first < before) {
    const auto [consumer, message] = outbox.extract(outbox.begin()).mapped();
    Pending sent = group_.send(message, consumer.stage % group_.size(), consumer.is_backward ? kGradientTag : kActivationTag);
    step_->sends.emplace(step_->timeline.start(consumer), Pending([kept = message, sent]() mutable { sent.wait(); }));
  }
}

// Posts those that are needed while this rank computes.
void PipelineRunner::post_sends_of_this_action() {
  const Action& action = step_->action;
  post_sends({step_->timeline.start(action) + (action.is_backward ? 2 : 1), false, std::numeric_limits<int>::min()});
}

void PipelineRunner::receive(const std::vector<at::Tensor>& tensors) {
  const Action& action = step_->action;
  const int producer = action.stage + (action.is_backward ? 1 : -1);
  std::vector<Pending> arriving;
  for (const at::Tensor& tensor : tensors) {
    arriving.push_back(group_.recv(tensor, producer % group_.size(), action.is_backward ? kGradientTag : kActivationTag));
  }
  if (action.is_backward || !step_->has_several_passes) {  // else further receives of this action must come first
    post_sends_of_this_action();
  }
  std::ranges::for_each(arriving, &Pending::wait);
}

// Waiting for a receiver that starts earlier in the simulation cannot deadlock. The margin keeps it from stalling this rank.
void PipelineRunner::finish_sends(double before) {
  constexpr double kOneMicrobatch = 3;
  auto& sends = step_->sends;
  while (!sends.empty() && sends.begin()->first + kOneMicrobatch < before) {
    sends.extract(sends.begin()).mapped().wait();
  }
}

void PipelineRunner::sum_tied_gradients() {
  const Parameter& table = model_.output_weight();
  if (&table != &model_.input_embedding() || !table.is_sharded() || !table.is_trained() || !table.placement.is_present) {
    return;
  }
  const int other = group_.size() - 1 - group_.rank();
  const at::Tensor own = gradient_or_zeros(table.shard).contiguous(), theirs = at::empty_like(own);
  const bool sends_first = group_.rank() < other;
  Pending first = sends_first ? group_.send(own, other, kTiedTag) : group_.recv(theirs, other, kTiedTag);
  Pending second = sends_first ? group_.recv(theirs, other, kTiedTag) : group_.send(own, other, kTiedTag);
  first.wait();
  second.wait();
  table.shard.mutable_grad() = theirs.add_(own);
}

std::shared_ptr<PipelineRunner> apply_pipeline_parallel(Model& model, ProcessGroup& group, const PipelineOptions& options,
                                                        int tensor_degree) {
  auto pipeline = std::make_shared<PipelineRunner>(model, group, options, tensor_degree);
  const std::int64_t last_part = model.shape().layers + 1;
  for (Parameter& parameter : model.parameters()) {
    const bool is_own = pipeline->rank_of(model.unit_of(parameter)) == group.rank();
    parameter.placement.is_copy = !is_own && &parameter == &model.output_weight() && pipeline->rank_of(last_part) == group.rank();
    parameter.placement.is_present = is_own || parameter.placement.is_copy;
  }
  Model::Hooks hooks;
  hooks.before_forward = [](at::Tensor& /*tokens*/, Model::Context& context) { context.output_tokens.reset(); };
  hooks.part = [pipeline](std::int64_t part, const at::Tensor& x, const Model::Context& context, const Model::Body& next) {
    return pipeline->run_part(part, x, context, next);
  };
  hooks.head = head_on_last_stage;
  model.hooks().push_back(std::move(hooks));
  return pipeline;
}

}  // namespace rhea
