#include "rhea/parallel/lockstep.h"

#include "rhea/models/model.h"
#include "rhea/parallel/exchange.h"
#include "rhea/parallel/full_weights.h"
#include "rhea/parallel/sharding.h"

#include <c10/util/ScopeExit.h>

#include <array>
#include <exception>
#include <utility>
#include <vector>

namespace rhea {
namespace {

bool needs_other_ranks(const Layout& layout) {
  const bool has_only_fsdp = layout.model_parallel_size() == 1 && layout.experts == nullptr;
  return layout.is_sharded() && !layout.full_weights->is_gathered() && !(has_only_fsdp && layout.exchange->is_gathered());
}

at::Tensor closed_in_full_shape(const Model& model, const Parameter& parameter) {
  if (!parameter.is_sharded()) {
    return closed_matrix(parameter.host.tensor.sizes(), parameter.shard.options());
  }
  const auto options = parameter.shard.options().requires_grad(false).dtype(model.compute_dtype());
  return closed_matrix(parameter.shape, options).set_requires_grad(parameter.is_trained());
}

}  // namespace

class Lockstep {
 public:
  explicit Lockstep(ProcessGroup& ranks) : ranks_(&ranks) {}

  void run(std::span<Model* const> models, const std::function<void()>& work) {
    serve_until(kNone);
    const auto leave = c10::make_scope_exit([this, outer = members_.size()] {
      for (; members_.size() > outer; members_.pop_back()) {
        Sharding& sharding = *members_.back().model->sharding();
        sharding.lockstep = nullptr;
        sharding.layout.full_weights->release();
      }
    });
    for (Model* model : models) {
      add(*model);
    }
    std::exception_ptr failure;
    try {
      work();
    } catch (const std::exception&) {
      failure = std::current_exception();
    }
    try {
      serve_until(kNone);
    } catch (const std::exception&) {
      failure = failure ? failure : std::current_exception();
    }
    if (failure) {
      std::rethrow_exception(failure);
    }
  }

 private:
  static constexpr std::int64_t kNone = -1;

  struct Member {
    Model* model;
    std::vector<std::vector<Parameter*>> units;  // the sharded matrices of each part
  };

  // The head stays gathered, because its logits are computed between the passes.
  void add(Model& model) {
    Sharding& sharding = *model.sharding();
    const std::int64_t own = std::ssize(members_);
    members_.push_back({.model = &model, .units = std::vector<std::vector<Parameter*>>(model.shape().layers + 2)});
    sharding.lockstep = this;
    for (Parameter* parameter : sharding.layout.full_weights->suspend_layout(sharding.layout)) {
      if (parameter == &model.output_weight()) {
        parameter->tensor = gather_matrices(model, std::array{parameter}, sharding.layout).front();
      } else {
        parameter->tensor = closed_in_full_shape(model, *parameter);
        members_.back().units.at(model.unit_of(*parameter)).push_back(parameter);
      }
    }
    Model::Hooks hooks;
    hooks.before_forward = [this, own](at::Tensor& /*tokens*/, Model::Context& /*context*/) { serve_until(own); };
    hooks.part = [this](std::int64_t /*part*/, const at::Tensor& x, const Model::Context& /*context*/, const Model::Body& next) {
      return run_next_unit(next, x);
    };
    model.hooks().insert(model.hooks().begin(), std::move(hooks));
  }

  // Returns when a pass of this model begins, or for kNone, when no rank has another pass.
  void serve_until(std::int64_t own) {
    do {
      while (running_ != kNone) {  // another rank's pass, or one that has failed here
        gather_next_unit();
      }
      ranks_->barrier();  // has no timeout, and a rank may work long between two passes
      running_ = all_reduce(*ranks_, own, ReduceOp::kMax);
      next_unit_ = 0;
    } while (running_ != own);
  }

  // If the gathering itself fails, as without memory, the ranks no longer know where the others are.
  std::vector<at::Tensor> gather_next_unit() {
    if (gathering_failure_) {
      std::rethrow_exception(gathering_failure_);
    }
    const Member& member = members_.at(running_);
    std::vector<at::Tensor> gathered;
    try {
      gathered = gather_matrices(*member.model, member.units[next_unit_], member.model->sharding()->layout);
    } catch (const std::exception&) {
      gathering_failure_ = std::current_exception();
      throw;
    }
    if (++next_unit_ == member.units.size()) {
      running_ = kNone;
    }
    return gathered;
  }

  at::Tensor run_next_unit(const Model::Body& body, const at::Tensor& x) {
    const std::vector<Parameter*>& unit = members_.at(running_).units[next_unit_];
    std::vector<at::Tensor> gathered = gather_next_unit();
    const auto swap_tensors = [&unit, &gathered] {
      for (std::size_t i = 0; i < unit.size(); ++i) {
        std::swap(unit[i]->tensor, gathered[i]);
      }
    };
    swap_tensors();
    const auto close = c10::make_scope_exit(swap_tensors);
    return body(x);
  }

  ProcessGroup* ranks_;
  std::vector<Member> members_;
  std::int64_t running_ = kNone;  // the member whose pass has units left
  std::size_t next_unit_ = 0;
  std::exception_ptr gathering_failure_;
};

void run_in_lockstep(std::span<Model* const> models, const std::function<void()>& work) {
  Lockstep* outer = nullptr;
  std::vector<Model*> joining;
  for (Model* model : models) {
    if (model == nullptr || model->sharding() == nullptr) {
      continue;
    }
    if (is_in_lockstep(*model)) {
      outer = model->sharding()->lockstep;
    } else if (needs_other_ranks(model->sharding()->layout)) {
      joining.push_back(model);
    }
  }
  if (outer != nullptr) {
    outer->run(joining, work);
  } else if (!joining.empty()) {
    Lockstep(*joining.front()->sharding()->peers).run(joining, work);
  } else {
    work();
  }
}

bool is_in_lockstep(const Model& model) {
  return model.sharding() != nullptr && model.sharding()->lockstep != nullptr;
}

}  // namespace rhea
