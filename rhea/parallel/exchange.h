// FSDP's and DDP's collectives while a model computes: it all-gathers a layer's matrices before use, and reduces their gradients.
//
// A unit is the matrices of one part of the model (Model::Body). Forward has two units whole at a time, the one that computes
// and the next, whose rows arrive. Backward goes the other way, and meanwhile sums the gradients of the units behind it.
//
// A recipe decides which passes run, and may decide differently on each rank. Three rules keep the collectives matched:
//
//   - Units are reduced from the last to the first, whatever order backward takes.
//   - Within a microbatch, FSDP's ranks compare each pass before it begins. If they differ, all unshard the whole model and
//     send nothing more until the microbatch ends.
//   - A gradient that arrives after its unit was reduced is summed by itself at the end of the step.
#pragma once

#include "rhea/models/model.h"
#include "rhea/parallel/layout.h"

#include <ATen/core/Tensor.h>

#include <cstdint>
#include <list>
#include <map>
#include <vector>

namespace rhea {

// The gradient of a leaf, which gets zeros if it has none: ranks must agree on what they send.
at::Tensor gradient_or_zeros(const at::Tensor& leaf);

// Returns a tensor without memory. Reading it throws an error that says where a sharded matrix may be read.
at::Tensor closed_matrix(at::IntArrayRef shape, const at::TensorOptions& options);

// What a step's backward passes have given a parameter. Of several ranks, the largest value counts.
enum class GradientUse : std::uint8_t { kUnused, kUsed, kLate };

class Exchange {
 public:
  // The model, the groups and this object live together. `replicas` have the same rows as this rank. With expert
  // parallelism, `expert_shards` take the place of `shards` for the experts.
  Exchange(Model& model, ProcessGroup& shards, ProcessGroup& replicas, const ParallelOptions& options,
           ProcessGroup* expert_shards = nullptr);

  at::Tensor run(std::int64_t part, const Model::Body& body, const at::Tensor& x);  // for Model::Hooks::part
  void begin(bool is_last);                                                         // a microbatch
  void finish();                                                                    // after its backward pass
  void hold();     // after begin(): no unit is resharded or reduced before finish()
  void abandon();  // messages that will not come
  // Runs a microbatch that has no backward pass.
  void without_gradients(const std::function<void()>& passes);

  void gather_all();
  bool is_gathered() const { return stays_open_; }
  void refresh();  // repeats gather_all() if that still holds, because the shards may have changed
  void reshard();
  void keep_writes();  // copies into the shards what a recipe has written to unsharded matrices
  void build_units();  // gives each parameter the tensor to compute with; only the first call does anything

  // Whether it sums this parameter's gradients, or leaves that to others.
  bool sums(const Parameter& parameter) const;
  // For those that it sums, after the step's last finish(). All ranks add a late gradient that any of them has.
  GradientUse use_of(const Parameter& parameter) const;
  void add_late_gradient(const Parameter& parameter);
  void forget_uses();

 private:
  struct Member {
    GradientUse use = GradientUse::kUnused;
    at::Tensor late_gradient = {};
    c10::Storage storage = {};  // of the tensor that the model computes with
  };
  struct Unit {
    std::vector<Parameter*> parameters = {};
    enum class State : std::uint8_t { kClosed, kArriving, kOpen } state = State::kClosed;
    Pending arriving = {};
    std::vector<at::Tensor> buffers = {};  // that the matrices arrive in
    std::int64_t passes = 0;               // forward passes whose backward pass is to come
  };
  // A unit's gradients on their way to the ranks that keep them.
  struct Reduction {
    std::vector<Parameter*> parameters;
    enum class Stage : std::uint8_t { kBegin, kOverShards, kOverReplicas, kToReplicas } stage = Stage::kBegin;
    std::vector<at::Tensor> tensors = {};
    Pending messages = {};
  };
  enum class Event : std::uint8_t { kForward, kForwardWithoutGradients, kBackward, kProbe, kEnd };

  bool is_sharded() const { return shards_.size() > 1; }
  bool belongs_to_unit(const Parameter& parameter) const;
  void let_go();
  using Collective = Pending (ProcessGroup::*)(std::vector<at::Tensor>);
  // Starts it for each parameter's tensor, over the ranks that shard that parameter.
  Pending over_shards(Collective collective, const std::vector<Parameter*>& parameters, const std::vector<at::Tensor>& tensors);

  // exchange_units.cpp
  void start_gather(std::size_t unit);
  void open(std::size_t unit, std::size_t next);
  void close(std::size_t unit);
  void close_all();
  void require_current_units() const;

  // exchange.cpp
  void begin_pass();
  void enter_backward(std::int64_t pass);
  void agree_on(Event event, std::int64_t pass);
  void end_pass(std::size_t unit);

  // exchange_gradients.cpp
  void reduce_ready_units();
  void reduce_remaining_units();
  void reduce(std::size_t unit);
  at::Tensor take_gradient(const Parameter& parameter);
  bool advance(Reduction& reduction);
  void advance_all();

  Model& model_;
  ProcessGroup &shards_, &replicas_;
  ProcessGroup* expert_shards_;
  ParallelOptions options_;
  std::vector<Unit> units_;  // a part each; empty until build_units()
  std::map<const Parameter*, Member> members_;
  std::list<Reduction> reductions_;
  std::vector<std::pair<Parameter*, at::Tensor>> taken_;  // gradients, while they are summed over the replicas
  std::size_t unreduced_units_ = 0;                       // the first so many
  bool is_in_microbatch_ = false;
  bool is_last_ = true;      // of a step's microbatches
  bool stays_open_ = false;  // after gather_all() or hold()
  bool is_held_ = false;
  bool keeps_for_next_ = false;    // microbatch of the step, with Reshard::kNever
  bool has_shards_;                // of any kind of parallelism
  std::size_t head_unit_ = 0;      // that has the output matrix
  std::int64_t head_readers_ = 0;  // forward passes whose loss may still read it in backward
  std::size_t next_unit_ = 0;      // an earlier one begins a new pass
  std::int64_t pass_ = 0;          // counts those of the microbatch
  std::pair<Event, std::int64_t> last_event_ = {Event::kEnd, 0};
  std::uint64_t graph_hash_ = 0;  // of which parts have recorded a graph in this microbatch
  bool has_warned_ = false;
};

// Call it once a model's shards have values. Until then a sharded matrix's `tensor` is on the meta device, which ignores writes.
inline void close_sharded_matrices(const Layout& layout) {
  if (layout.is_sharded()) {
    layout.exchange->build_units();
  }
}

}  // namespace rhea
