// When an Exchange unshards, reshards and reduces its units.
#include "rhea/parallel/exchange.h"

#include "rhea/core/log.h"
#include "rhea/ops/gradient.h"

#include <ATen/ops/tensor.h>
#include <c10/core/GradMode.h>
#include <c10/util/ScopeExit.h>
#include <torch/csrc/autograd/graph_task.h>

#include <algorithm>
#include <utility>

namespace rhea {
namespace {

bool has_linear(const Model& model, const std::vector<Parameter*>& parameters) {
  return std::ranges::any_of(model.linears(),
                             [&parameters](const Linear& linear) { return std::ranges::count(parameters, linear.weight) > 0; });
}

// Tells whether this backward pass is that of autograd::grad() in a loss, before the step's own.
bool is_gradient_probe() {
  const auto* wanted = torch::autograd::get_current_graph_task_exec_info();
  return wanted != nullptr && !wanted->empty();
}

std::uint64_t extend_hash(std::uint64_t hash, std::uint64_t value) {
  constexpr std::uint64_t kFnvPrime = 0x100000001b3;
  return (hash ^ (value + 1)) * kFnvPrime;
}

}  // namespace

Exchange::Exchange(Model& model, ProcessGroup& shards, ProcessGroup& replicas, const ParallelOptions& options,
                   ProcessGroup* expert_shards)
    : model_(model),
      shards_(shards),
      replicas_(replicas),
      expert_shards_(expert_shards),
      options_(options),
      has_shards_(std::ranges::any_of(model.parameters(), [](const Parameter& parameter) { return parameter.shard.defined(); })) {
}

at::Tensor Exchange::run(std::int64_t part, const Model::Body& body, const at::Tensor& x) {
  build_units();
  const auto unit = static_cast<std::size_t>(part);
  const std::size_t head = units_.size() - 1, last_layer = head - 1;
  if (unit < std::exchange(next_unit_, unit + 1)) {
    begin_pass();
  }
  if (is_held_) {
    open(unit, unit + 1);
    return body(x);
  }
  units_[unit].passes += ops::needs_gradient({x}) ? 1 : 0;
  const at::Tensor input = ops::when_backward(x, [this, unit] { end_pass(unit); });
  open(unit, unit + 1);
  const at::Tensor y = body(input);
  graph_hash_ = extend_hash(graph_hash_, y.requires_grad() ? 1 : 0);
  if (y.requires_grad() && !ops::needs_gradient({x})) {
    ++units_[unit].passes;  // nothing reports the end of this pass, so the unit waits for finish()
  }
  if (unit == head) {  // what reads it, the loss, comes after it and has its backward pass first
    head_readers_ += y.requires_grad() ? 1 : 0;
    return ops::when_backward(y, [this, head, last_layer, pass = pass_] {
      enter_backward(pass);
      --head_readers_;
      if (head_unit_ != head) {
        close(head_unit_);
      }
      start_gather(last_layer);
    });
  }
  const Reshard policy = is_in_microbatch_ ? options_.reshard_after_forward : Reshard::kAlways;
  const bool is_used_soon = unit == last_layer && y.requires_grad() && policy == Reshard::kDefault;
  if (unit != head_unit_ && !is_used_soon && policy != Reshard::kNever) {
    close(unit);
  }
  // An embedding's backward pass does not read its table.
  if (unit == 0 && !has_linear(model_, units_[0].parameters)) {
    return y;
  }
  return ops::when_backward(y, [this, unit, pass = pass_] {
    enter_backward(pass);
    open(unit, unit > 1 ? unit - 1 : units_.size());
  });
}

void Exchange::begin_pass() {
  ++pass_;
  if (is_in_microbatch_) {
    agree_on(c10::GradMode::is_enabled() ? Event::kForward : Event::kForwardWithoutGradients, pass_);
  } else if (stays_open_) {
    require_current_units();
  } else {
    close_all();  // the shards may have changed since the last pass left its head open
  }
}

void Exchange::enter_backward(std::int64_t pass) {
  if (is_in_microbatch_) {
    agree_on(is_gradient_probe() ? Event::kProbe : Event::kBackward, pass);
  }
}

// Equal events and equal graphs so far mean equal collectives up to the next event.
void Exchange::agree_on(Event event, std::int64_t pass) {
  if (!is_sharded() || is_held_ || std::exchange(last_event_, {event, pass}) == std::pair(event, pass)) {
    return;
  }
  const std::uint64_t hash = extend_hash(extend_hash(graph_hash_, static_cast<std::uint64_t>(event)), pass);
  const auto own = static_cast<std::int64_t>(hash >> 2);
  at::Tensor bounds = at::tensor({own, -own}, at::kLong);
  shards_.all_reduce(bounds, ReduceOp::kMax);
  if (bounds[0].item<std::int64_t>() == -bounds[1].item<std::int64_t>()) {
    return;
  }
  if (!std::exchange(has_warned_, true)) {
    log_warning("the ranks run different passes through the model, so FSDP unshards all of it for such microbatches");
  }
  keeps_for_next_ = false;
  gather_all();
  hold();
}

void Exchange::begin(bool is_last) {
  reshard();
  is_in_microbatch_ = true;
  is_last_ = is_last;
  for (Unit& unit : units_) {
    unit.passes = 0;
  }
  unreduced_units_ = next_unit_ = units_.size();
  pass_ = 0;
  graph_hash_ = 0;
  last_event_ = {Event::kForward, 0};
  keeps_for_next_ = !is_last && options_.reshard_after_forward == Reshard::kNever;
}

void Exchange::hold() {
  is_held_ = stays_open_ = true;
}

void Exchange::let_go() {
  is_held_ = stays_open_ = false;
  head_readers_ = 0;
}

void Exchange::finish() {
  agree_on(Event::kEnd, 0);
  let_go();
  reduce_remaining_units();
  close_all();
  is_in_microbatch_ = false;
}

void Exchange::without_gradients(const std::function<void()>& passes) {
  if (stays_open_ || is_in_microbatch_) {
    passes();
    return;
  }
  begin(/*is_last=*/true);
  const auto leave = c10::make_scope_exit([this] { is_in_microbatch_ = false; });
  passes();
  agree_on(Event::kEnd, 0);
  reshard();
}

void Exchange::abandon() {
  reductions_.clear();
  taken_.clear();
  forget_uses();
  keeps_for_next_ = is_in_microbatch_ = false;
  for (Unit& unit : units_) {
    unit.arriving = {};
  }
  reshard();
}

void Exchange::reshard() {
  build_units();
  let_go();
  close_all();
}

void Exchange::gather_all() {
  reshard();  // the shards may have changed since an earlier call
  for (std::size_t unit = 0; unit < units_.size(); ++unit) {
    open(unit, unit + 1);
  }
  stays_open_ = true;
}

void Exchange::refresh() {
  if (stays_open_ && !is_in_microbatch_) {
    gather_all();
  }
}

// A loss may run the model several times, as on two answers to compare.
void Exchange::end_pass(std::size_t unit) {
  close(unit);
  if (is_in_microbatch_ && !is_held_ && !is_gradient_probe()) {
    --units_[unit].passes;
    reduce_ready_units();
  }
}

}  // namespace rhea
