// What ranks tell each other while a layer computes: the rows of its matrices before, and their gradients after.
//
// A unit is the matrices of one part of the model (Model::Around). Forward has two units whole at a time, the one that computes
// and the next, whose rows arrive. Backward goes the other way, and meanwhile sums the gradients of the units behind it.
#pragma once

#include "rhea/models/model.h"
#include "rhea/parallel/layout.h"

#include <ATen/core/Tensor.h>

#include <cstdint>
#include <list>
#include <vector>

namespace rhea {

// The gradient of a leaf, which gets zeros if it has none: ranks must agree on what they send.
at::Tensor gradient_or_zeros(const at::Tensor& leaf);

class Exchange {
 public:
  // The model, the groups and this object live together. `replicas` have the same rows as this rank. With expert
  // parallelism, `expert_shards` take the place of `shards` for the experts.
  Exchange(Model& model, ProcessGroup& shards, ProcessGroup& replicas, const ParallelOptions& options,
           ProcessGroup* expert_shards = nullptr);

  at::Tensor run(std::int64_t part, const Model::Body& body, const at::Tensor& x);  // as Model::Around
  void begin(bool is_last);                                                         // a microbatch
  void finish();                                                                    // after its backward pass
  void hold();     // after begin(): no unit is resharded or reduced before finish()
  void abandon();  // messages that will not come
  void gather_all();
  void build_units();  // gives each parameter the tensor to compute with; only the first call does anything

  // Whether it sums this parameter's gradients, or leaves that to others.
  bool sums(const Parameter& parameter) const;

 private:
  struct Unit {
    std::vector<Parameter*> parameters = {};
    enum class State { kClosed, kArriving, kOpen } state = State::kClosed;
    Pending arriving = {};
    std::int64_t passes = 0;  // forward passes whose backward pass is to come
    bool is_reduced = false;  // or on the way
    bool has_run = false;
  };
  // A unit's gradients on their way to the ranks that keep them.
  struct Reduction {
    Unit* unit;
    enum class Stage { kBegin, kOverShards, kOverReplicas, kToReplicas } stage = Stage::kBegin;
    std::vector<at::Tensor> tensors = {};
    Pending messages = {};
  };

  bool is_sharded() const { return shards_.size() > 1; }
  void let_go();
  using Collective = Pending (ProcessGroup::*)(std::vector<at::Tensor>);
  // Starts it for each parameter's tensor, over the ranks that shard that parameter.
  Pending over_shards(Collective collective, const std::vector<Parameter*>& parameters, const std::vector<at::Tensor>& tensors);
  void start_gather(std::size_t unit);
  void open(std::size_t unit, std::size_t next);
  void close(std::size_t unit);
  void end_pass(std::size_t unit);
  void reduce(std::size_t unit);
  bool advance(Reduction& reduction);
  void advance_all();

  Model& model_;
  ProcessGroup &shards_, &replicas_;
  ProcessGroup* expert_shards_;
  ParallelOptions options_;
  std::vector<Unit> units_;  // a part each; empty until the first microbatch
  std::list<Reduction> reductions_;
  bool is_last_ = true;      // of a step's microbatches
  bool stays_open_ = false;  // after gather_all() or hold()
  bool is_held_ = false;
  bool keeps_for_next_ = false;    // microbatch of the step, with Reshard::kNever
  bool has_shards_;                // of any kind of parallelism
  std::size_t head_unit_ = 0;      // that has the output matrix
  std::int64_t head_readers_ = 0;  // forward passes whose loss may still read it in backward
};

}  // namespace rhea
