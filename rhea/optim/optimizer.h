// Optimizers: how gradients become new weights.
//
//   auto optimizer = build_optimizer({.name = "AdamW", .weight_decay = 0.1}, parameters);
//   loss.backward();
//   optimizer->step(schedule.factor(step) * peak_lr);
//   optimizer->zero_grad();
//
// An Optimizer updates groups of parameters, each by its own rule: adamw(), sgd(), or one that you write (docs/new_optimizer.md).
//
// Parameters are contiguous fp32 leaves, all on one device; their gradients are fp32. State lives on that device and is
// allocated at construction. Results are the same bits every time on one machine with one number of threads.
// One thread at a time.
#pragma once

#include "rhea/optim/named_tensor.h"

#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace rhea {

// One step of one group: the parameters that have a gradient, side by side with what is kept for them.
struct GroupUpdate {
  std::vector<std::string_view> names;
  std::vector<at::Tensor> parameters, gradients;
  std::vector<std::vector<at::Tensor>> state;  // [as in state_names()][parameter]
  at::Tensor step;                             // updates made, this one included: an fp32 scalar
  double lr = 0;
  double weight_decay = 0;
};

class UpdateRule {
 public:
  virtual ~UpdateRule() = default;
  // What is kept for each parameter: tensors of its shape, zero at first, saved in checkpoints as "<parameter>.<state name>".
  virtual std::vector<std::string> state_names() const = 0;
  // Changes the parameters and their state in place. Autograd is off.
  virtual void apply(const GroupUpdate& update) const = 0;
  // Returns whether updating a matrix shard by shard equals updating it at once, which FSDP requires. The default finds out by
  // calling apply() on a small matrix named `name`; override it if apply() has side effects or draws random numbers.
  virtual bool is_shardable(std::string_view name) const;
};

struct ParameterGroup {
  std::shared_ptr<const UpdateRule> rule;
  std::vector<NamedTensor> parameters;
  double weight_decay = 0;
  double lr_scale = 1;  // times the learning rate that step() is given
};

class Optimizer {
 public:
  // Throws Error if there is no parameter, two have one name, or one is not a contiguous fp32 leaf on the device of the others.
  explicit Optimizer(std::vector<ParameterGroup> groups);

  // One update of every parameter that has a gradient; the others keep their value and state.
  void step(double lr);

  // Drops all gradients and their memory.
  void zero_grad();

  // The live state by name: "step" (a scalar, fp32: updates made so far) and what each rule keeps.
  TensorMap state() const;

  // Copies a saved state in, all or nothing. An Error lists everything missing, unexpected or of another shape.
  void load_state(const TensorMap& saved);

  // Throws UsageError if one of these sharded parameters has a rule that is not shardable.
  void require_shardable(const std::vector<std::string>& sharded) const;

 private:
  struct Group {
    ParameterGroup options;
    std::vector<std::vector<at::Tensor>> state;  // [as in state_names()][parameter]
  };
  std::vector<NamedTensor> named_state() const;

  std::vector<Group> groups_;
  at::Tensor step_;
};

struct OptimizerOptions {
  std::string name = "AdamW";  // "AdamW" or "SGD"
  double beta1 = 0.9;          // AdamW: decay of the first moment, [0, 1)
  double beta2 = 0.95;         // AdamW: decay of the second moment, [0, 1)
  double eps = 1e-8;           // AdamW: added to the root of the second moment
  double weight_decay = 0.1;   // AdamW: decoupled (times lr); SGD: added to the gradient
  std::string decay = "all";   // which parameters decay: "all", or "matrices" (two dimensions and more)
  double momentum = 0.0;       // SGD: 0 keeps no state
  bool nesterov = false;       // SGD: looks ahead along the momentum
};

// PyTorch's fused kernels, one pass over memory a step. They use beta1, beta2 and eps, or momentum.
std::shared_ptr<const UpdateRule> adamw(const OptimizerOptions& options);
std::shared_ptr<const UpdateRule> sgd(const OptimizerOptions& options);

// Checks the options (UsageError naming the key of the [optimizer] section) and builds what `options.name` says.
std::unique_ptr<Optimizer> build_optimizer(const OptimizerOptions& options, std::vector<NamedTensor> parameters);

}  // namespace rhea
