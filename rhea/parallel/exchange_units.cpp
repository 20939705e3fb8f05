// How an Exchange gives a unit's matrices memory and values, and takes them away again.
#include "rhea/parallel/exchange.h"

#include "rhea/core/error.h"
#include "rhea/models/write_back.h"
#include "rhea/parallel/collectives.h"
#include "rhea/parallel/expert_parallel.h"
#include "rhea/parallel/frozen_weights.h"

#include <ATen/ops/empty.h>
#include <ATen/ops/zeros_like.h>
#include <c10/core/GradMode.h>
#include <c10/core/StorageImpl.h>
#include <torch/csrc/autograd/variable.h>

#include <algorithm>
#include <memory>
#include <ranges>
#include <utility>

namespace rhea {
namespace {

// The size of its storage stays, so that views of a closed matrix can be made. Reading one throws.
void free_memory(const c10::Storage& whole) {
  c10::StorageImpl* storage = whole.unsafeGetStorageImpl();
  storage->set_data_ptr_noswap(c10::DataPtr(nullptr, storage->device()));
  storage->release_data_and_set_meta_custom_data_ptr_error_msg_(
      "a sharded parameter was accessed outside its FSDP unit: it is unsharded only while its layer computes. Set its values "
      "with load_parameter(), and read them with gather_parameter(). A Module's layer may use only its own matrices, and returns "
      "no view of one. In a "
      "language "
      "model, a tensor that passes between layers beside the hidden states needs DDP and activation_checkpoint.mode=none");
}

// A matrix gets its memory only once it has arrived, so that an early read throws too.
void lend_memory(const at::Tensor& buffer, const c10::Storage& whole) {
  const auto release = [](void* owner) { std::default_delete<c10::Storage>()(static_cast<c10::Storage*>(owner)); };
  auto owner = std::make_unique<c10::Storage>(buffer.storage());
  c10::StorageImpl* storage = whole.unsafeGetStorageImpl();
  storage->clear_data_ptr_access_error_msg_();
  storage->set_data_ptr_noswap(c10::DataPtr(buffer.mutable_data_ptr(), owner.release(), release, buffer.device()));
}

// What the model computes with. The gradient has the shard's dtype.
at::Tensor closed_leaf(const Parameter& parameter, at::ScalarType dtype) {
  std::vector<std::int64_t> shape = parameter.shard.sizes().vec();
  shape.front() = parameter.local_shape().front();
  const auto options = parameter.shard.options().requires_grad(false);
  at::Tensor whole = closed_matrix(shape, parameter.is_sharded() ? options.dtype(dtype) : options);
  if (!parameter.is_sharded()) {
    return whole;
  }
  whole.set_requires_grad(true);
  if (dtype != parameter.trained_dtype) {
    whole.set_grad_dtype(parameter.trained_dtype);
  }
  return whole.set_requires_grad(parameter.is_trained());
}

// A recipe that all-gathers a shard by itself gets the full gradient of its rows, which joins those of the matrix. Any other term
// would have only this rank's rows and examples.
at::Tensor move_gradient_to_matrix(const Parameter& parameter, const at::Tensor& gradient) {
  if (!is_reduce_scattered(gradient)) {
    fail_usage(
        "the objective computes with kept() of {}, which under FSDP is only this rank's shard. Use the matrix in its layer, or "
        "add "
        "the term's gradient to the shard's grad() after compute_gradients()",
        parameter.name);
  }
  gradient_or_zeros(parameter.tensor).narrow(0, parameter.first_row, gradient.size(0)).add_(gradient);
  return at::zeros_like(gradient);
}

void watch_gradients_of_shard(const Parameter& parameter, const bool& is_in_microbatch) {
  const bool is_trained = parameter.is_trained();
  parameter.shard.set_requires_grad(true).register_hook([&parameter, &is_in_microbatch](const at::Tensor& gradient) {
    return is_in_microbatch && gradient.defined() ? move_gradient_to_matrix(parameter, gradient) : gradient;
  });
  parameter.shard.set_requires_grad(is_trained);
}

// Reduced gradients are put into the shard, so autograd would never call a recipe's hook there.
void require_no_hook_on_shard(const Parameter& parameter) {
  const torch::autograd::AutogradMeta* meta = torch::autograd::impl::get_autograd_meta(parameter.shard);
  if (meta == nullptr || meta->cpp_hooks_list_ == nullptr) {
    return;
  }
  // The first is that of watch_gradients_of_shard().
  if (std::ranges::any_of(*meta->cpp_hooks_list_ | std::views::drop(1), [](const auto& hook) { return hook != nullptr; })) {
    fail_usage(
        "kept() of {} has a gradient hook, which FSDP cannot call. Register it on the parameter's `tensor`, or change "
        "kept().grad() after compute_gradients()",
        parameter.name);
  }
}

}  // namespace

at::Tensor closed_matrix(at::IntArrayRef shape, const at::TensorOptions& options) {
  at::Tensor matrix = at::empty(shape, options);
  free_memory(matrix.storage());
  return matrix;
}

bool Exchange::belongs_to_unit(const Parameter& parameter) const {
  constexpr std::int64_t kWorthAMessage = 1 << 16;  // elements; smaller ones are better sent together
  if (parameter.name.ends_with(kTokenRowsSuffix)) {
    return false;  // their gradient is complete only at the end of backward
  }
  if (has_shards_) {
    return parameter.is_sharded() || is_frozen_shard(parameter);
  }
  return parameter.numel() >= kWorthAMessage;  // also if it is frozen, since a recipe may unfreeze it
}

void Exchange::build_units() {
  if (!units_.empty()) {
    return;
  }
  units_.resize(static_cast<std::size_t>(model_.shape().layers) + 2);
  next_unit_ = units_.size();
  for (Parameter& parameter : model_.parameters()) {
    const std::size_t unit =
        parameter.placement.is_copy ? units_.size() - 1 : static_cast<std::size_t>(model_.unit_of(parameter));
    const bool is_head = &parameter == &model_.output_weight();
    head_unit_ = is_head ? unit : head_unit_;
    if (!belongs_to_unit(parameter)) {
      continue;
    }
    Member& member = members_[&parameter];
    if (is_sharded() && parameter.placement.is_present) {
      // The gradient of a tied table passes through a tensor of the table's dtype.
      const bool is_tied = is_head && (unit == 0 || parameter.placement.is_copy);
      const bool keeps_dtype = is_tied || parameter.trained_dtype != at::kFloat;
      parameter.tensor = closed_leaf(parameter, keeps_dtype ? parameter.trained_dtype : model_.compute_dtype());
      member.storage = parameter.tensor.storage();
      if (parameter.is_sharded()) {
        watch_gradients_of_shard(parameter, is_in_microbatch_);
      }
    } else if (has_shards_) {
      parameter.tensor = parameter.shard.set_requires_grad(parameter.is_trained());
    }
    if (parameter.placement.is_present) {
      units_[unit].parameters.push_back(&parameter);
    }
  }
}

Pending Exchange::over_shards(Collective collective, const std::vector<Parameter*>& parameters,
                              const std::vector<at::Tensor>& tensors) {
  std::vector<at::Tensor> dense;
  std::vector<at::Tensor> experts;
  for (std::size_t i = 0; i < parameters.size(); ++i) {
    const bool is_expert = expert_shards_ != nullptr && is_expert_stack(*parameters[i]);
    (is_expert ? experts : dense).push_back(tensors[i]);
  }
  Pending first = (shards_.*collective)(std::move(dense));
  Pending second = experts.empty() ? Pending() : (expert_shards_->*collective)(std::move(experts));
  return Pending([first, second]() mutable {
    first.wait();
    second.wait();
  });
}

void Exchange::start_gather(std::size_t unit) {
  if (!is_sharded() || unit >= units_.size() || units_[unit].state != Unit::State::kClosed) {
    return;
  }
  const c10::NoGradGuard no_grad;
  std::vector<at::Tensor> buffers;
  for (const Parameter* parameter : units_[unit].parameters) {
    const Member& member = members_.at(parameter);
    if (parameter->tensor.storage().unsafeGetStorageImpl() != member.storage.unsafeGetStorageImpl()) {
      fail_usage("the recipe has replaced the tensor of {}, which FSDP cannot follow. Set its values with load_parameter()",
                 parameter->name);
    }
    require_no_hook_on_shard(*parameter);
    note_gather(*parameter);
    buffers.push_back(at::empty(parameter->tensor.sizes(), parameter->tensor.options().requires_grad(false)));
    buffers.back().narrow(0, parameter->first_row, parameter->shard.size(0)).copy_(parameter->shard);
  }
  units_[unit].arriving = over_shards(&ProcessGroup::all_gather, units_[unit].parameters, buffers);
  units_[unit].buffers = std::move(buffers);
  units_[unit].state = Unit::State::kArriving;
}

void Exchange::open(std::size_t unit, std::size_t next) {
  start_gather(unit);
  Unit& opened = units_[unit];
  if (opened.state == Unit::State::kArriving) {
    opened.arriving.wait();
    for (std::size_t i = 0; i < opened.parameters.size(); ++i) {
      lend_memory(opened.buffers[i], members_.at(opened.parameters[i]).storage);
      note_unsharded(*opened.parameters[i], true);
    }
    opened.buffers.clear();
    opened.state = Unit::State::kOpen;
  }
  start_gather(next);
}

void Exchange::close(std::size_t unit) {
  Unit& closed = units_[unit];
  const bool is_read = unit == head_unit_ && head_readers_ > 0;
  if (stays_open_ || keeps_for_next_ || is_read || closed.state == Unit::State::kClosed) {
    return;
  }
  closed.arriving.wait();
  closed.buffers.clear();
  for (const Parameter* parameter : closed.parameters) {
    write_back(*parameter);
    note_unsharded(*parameter, false);
    free_memory(members_.at(parameter).storage);
  }
  closed.state = Unit::State::kClosed;
}

void Exchange::close_all() {
  for (std::size_t unit = 0; unit < units_.size(); ++unit) {
    close(unit);
  }
}

void Exchange::keep_writes() {
  for (const Unit& unit : units_) {
    for (std::size_t i = 0; unit.state == Unit::State::kOpen && i < unit.parameters.size(); ++i) {
      write_back(*unit.parameters[i]);
    }
  }
}

// One rank may run a gathered model alone, so it cannot gather again by itself.
void Exchange::require_current_units() const {
  for (const auto& [parameter, member] : members_) {
    if (member.storage && has_shard_changed_since_gather(*parameter)) {
      fail_usage("{} has changed since gather_weights(), whose copy this pass would use. Call gather_weights() again",
                 parameter->name);
    }
  }
}

}  // namespace rhea
