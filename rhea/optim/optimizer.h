// Optimizers: how gradients become new weights.
//
//   auto optimizer = build_optimizer({.name = "AdamW", .weight_decay = 0.1}, parameters);
//   loss.backward();
//   optimizer->step(schedule.factor(step) * peak_lr);
//   optimizer->zero_grad();
//
// An Optimizer updates groups of parameters, each by its own rule: adamw(), sgd(), muon(), or one that you write
// (docs/library.md).
//
// Parameters are contiguous leaves, all on one device: fp32, or bf16 if their rule rounds stochastically. Gradients have their
// dtype. State lives on that device and is allocated at construction.
// Results are the same bits every time on one machine with one number of threads.
// One thread at a time.
#pragma once

#include "rhea/ops/adamw/adamw_step.h"
#include "rhea/optim/named_tensor.h"

#include <functional>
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
  std::vector<ops::ElementIndex> indices = {};  // where each parameter's elements are in the unsharded tensor
};

class UpdateRule {
 public:
  virtual ~UpdateRule() = default;
  // What is kept for each parameter: tensors of its shape, zero at first, saved in checkpoints as "<parameter>.<state name>".
  virtual std::vector<std::string> state_names() const = 0;
  // Changes the parameters and their state in place. Autograd is off.
  virtual void apply(const GroupUpdate& update) const = 0;
  // Declares whether the rule is elementwise, or more exactly whether updating a matrix shard by shard equals updating it at
  // once. Under FSDP, other rules get full matrices (rhea/parallel/sharded_optimizer.h).
  virtual bool is_shardable(std::string_view name) const;
  // Declares whether the update of a parameter is independent of the others in its group. FSDP requires this of a rule that is
  // not shardable.
  // Both defaults find out by calling apply() on small matrices named `name`. Override them if apply() has side effects, draws
  // random numbers or treats small matrices differently.
  virtual bool is_per_parameter(std::string_view name) const;
  // Returns a parameter's state before the first step, as in state_names(). The default is fp32 zeros of its shape.
  virtual std::vector<at::Tensor> initial_state(const at::Tensor& parameter) const;
  // Declares whether the rule takes bf16 parameters, whose small updates rounding to nearest would lose.
  virtual bool rounds_stochastically() const { return false; }
};

struct ParameterGroup {
  std::shared_ptr<const UpdateRule> rule;
  std::vector<NamedTensor> parameters;
  double weight_decay = 0;
  double lr_scale = 1;  // times the learning rate that step() is given
};

class Optimizer {
 public:
  // Throws Error if there is no parameter, two have one name, or one is not such a leaf on the device of the others.
  explicit Optimizer(std::vector<ParameterGroup> groups);

  // One update of every parameter that has a gradient; the others keep their value and state.
  void step(double lr);

  // Drops all gradients and their memory.
  void zero_grad();

  // Returns the parameters of all groups.
  [[nodiscard]] std::vector<NamedTensor> parameters() const;

  // The live state by name: "step" (a scalar, fp32: updates made so far) and what each rule keeps.
  TensorMap state() const;

  // Copies a saved state in, all or nothing. An Error lists everything missing, unexpected or of another shape.
  void load_state(const TensorMap& saved);

  // Throws UsageError if one of these sharded parameters has a rule that is not shardable.
  void require_shardable(const std::vector<std::string>& sharded) const;

  // Replaces the rule of each group with what `wrap` returns for it: a rule with the same state_names().
  void wrap_rules(const std::function<std::shared_ptr<const UpdateRule>(const ParameterGroup&)>& wrap);

  // Tells where a shard lies in its full tensor, so that stochastic rounding does not depend on the layout.
  void place_shard(std::string_view name, ops::ElementIndex index);
  // A recipe's own tensors, which are saved and healed beside state(). TrainingRun::register_state() adds them.
  void add_recipe_state(std::function<TensorMap()> read) { recipe_state_.push_back(std::move(read)); }
  const std::vector<std::function<TensorMap()>>& recipe_state() const { return recipe_state_; }

 private:
  struct Group {
    ParameterGroup options;
    std::vector<std::vector<at::Tensor>> state;  // [as in state_names()][parameter]
    std::vector<ops::ElementIndex> indices = {};
  };
  std::vector<NamedTensor> named_state() const;

  std::vector<Group> groups_;
  at::Tensor step_;
  std::vector<std::function<TensorMap()>> recipe_state_;
};

struct MuonOptions {
  double momentum = 0.95;             // Nesterov, [0, 1)
  std::int64_t ns_steps = 5;          // Newton-Schulz iterations
  bool match_rms_adamw = true;        // scales updates by 0.2 sqrt(max(rows, columns)); false: by sqrt(max(1, rows / columns))
  at::ScalarType dtype = at::kFloat;  // of the iterations; torch.optim.Muon always uses bf16
};

struct OptimizerOptions {
  std::string name = "AdamW";  // or "AdamW8bit", "SGD", "Muon": for the matrices of numbered layers, with AdamW for the rest
  double beta1 = 0.9;          // AdamW: decay of the first moment, [0, 1)
  double beta2 = 0.95;         // AdamW: decay of the second moment, [0, 1)
  double eps = 1e-8;           // AdamW: added to the root of the second moment
  double weight_decay = 0.1;   // AdamW: decoupled (times lr); SGD: added to the gradient
  std::string decay = "all";   // which parameters decay: "all", or "matrices" (two dimensions and more)
  double momentum = 0.0;       // SGD: 0 keeps no state
  bool nesterov = false;       // SGD: looks ahead along the momentum
  // Factors on the learning rate, and with it on decoupled weight decay.
  double loraplus_lr_ratio = 1.0;   // of lora_B matrices (Hayou et al., "LoRA+", 2024)
  double embedding_lr_ratio = 1.0;  // of embedding matrices
  double muon_lr_ratio = 1.0;       // of the matrices that Muon updates
  MuonOptions muon = {};
  double expert_bias_rate = 1e-3;  // by which a step moves the bias that balances a mixture's experts
};

// PyTorch's fused kernels, one pass over memory a step. They use beta1, beta2 and eps, or momentum.
std::shared_ptr<const UpdateRule> adamw(const OptimizerOptions& options);
std::shared_ptr<const UpdateRule> sgd(const OptimizerOptions& options);
// AdamW with stochastic rounding, for matrices that are bf16, or whose moments are 8-bit by options.name.
std::shared_ptr<const UpdateRule> compact_adamw(const OptimizerOptions& options);
// Orthogonalizes the momentum, as torch.optim.Muon. For matrices only.
std::shared_ptr<const UpdateRule> muon(const MuonOptions& options);

// Checks the options (UsageError naming the key of the [optimizer] section) and builds what `options.name` says.
std::unique_ptr<Optimizer> build_optimizer(const OptimizerOptions& options, std::vector<NamedTensor> parameters);

}  // namespace rhea
