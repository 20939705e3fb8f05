// How ranks share the training of a model that knows nothing of them: each has a copy of it, or a part of one copy, or both.
//
//   const Layout layout = parallelize(*model, world, mesh, {});  // shapes only: before the model takes memory
//   model->materialize(world.device(), seed);                    // this rank's part, with the values that it has in the whole
//   compute_gradients(*model, microbatches, layout, precision);
//
// Matrices are split by pipeline stage, then by tensor parallelism, then in rows by FSDP. Vectors and adapters are small: every
// rank has them in full. No rank computes a contribution to a gradient that another computes too, so a gradient is always the
// sum over the ranks that have the element.
#pragma once

#include "rhea/distributed/process_group.h"

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

namespace rhea {

class Exchange;
class FullWeights;
class Mesh;
class Model;
struct Parameter;
class PipelineRunner;
class World;

struct Layout {
  // Each rank of the group has the whole model.
  Layout(ProcessGroup& group) : ranks(&group) {}  // NOLINT(google-explicit-constructor): the plain case needs no more words

  ProcessGroup* ranks;                            // all: they add up their losses, and decide together
  ProcessGroup* shards = nullptr;                 // have parts of the same copy; null: each has a copy
  bool is_first_copy = true;                      // of the shards: the one that is saved
  std::shared_ptr<Exchange> exchange = {};        // between them, while a layer computes; null: after the backward pass
  ProcessGroup* tensor = nullptr;                 // null: no tensor parallelism
  ProcessGroup* context = nullptr;                // null: no context parallelism
  std::shared_ptr<PipelineRunner> pipeline = {};  // null: one stage
  std::shared_ptr<FullWeights> full_weights = {};
  ProcessGroup* experts = nullptr;        // have different experts; null: no expert parallelism
  ProcessGroup* expert_shards = nullptr;  // those of `shards` that have the same experts

  // Ranks keep different parts of the weights.
  bool is_sharded() const { return shards != nullptr || tensor != nullptr || pipeline != nullptr; }
  // The ranks that work on the same microbatches. The first reports their loss and counts, and the others zeros.
  int model_parallel_size() const;
  bool reports_loss() const;
  // Of those, the ranks that each backpropagate the full loss, and so divide it by this number.
  int loss_copies() const { return (tensor != nullptr ? tensor->size() : 1) * (context != nullptr ? context->size() : 1); }
};

enum class Reshard { kDefault, kAlways, kNever };

struct PipelineOptions {
  std::string schedule = "1F1B";      // GPipe | 1F1B | Interleaved1F1B
  std::int64_t layers_per_stage = 0;  // 0: two stages per rank if interleaved, else one
  // The embedding and the head count as this many layers.
  std::int64_t first_stage_less_layers = 1, last_stage_less_layers = 1;
};

struct ParallelOptions {
  // When a layer's matrices are given up after its forward pass, to be fetched again for the backward pass. kDefault: at once,
  // but not those of the last layer, which is the first in backward.
  Reshard reshard_after_forward = Reshard::kDefault;
  // Sums whole gradients over the shards once a step instead of once a microbatch: less traffic, more memory.
  bool accumulate_unsharded = false;
  PipelineOptions pipeline = {};
};

struct ModelParallelDegrees {
  int tensor = 1, pipeline = 1, context = 1;
  int expert = 1;  // these ranks are data-parallel too
};
// Throws UsageError if the model cannot be split so. parallelize() calls it.
void check_parallelism(const Model& model, const ModelParallelDegrees& degrees, const PipelineOptions& options);

// Applies pipeline, context, tensor, expert and data parallelism, as the dimensions of the mesh say. The model is on the meta
// device, or its weights are frozen and about to be made trainable.
Layout parallelize(Model& model, const World& world, const Mesh& mesh, const ParallelOptions& options);

// The same over groups that the caller has made, and that live as long as the model: all ranks, those that have parts of one
// copy, and those that have the same part of other copies.
struct ParallelGroups {
  ProcessGroup &ranks, &shards, &replicas;
  ProcessGroup *tensor = nullptr, *context = nullptr, *pipeline = nullptr;
  ProcessGroup *experts = nullptr, *expert_shards = nullptr;  // as in Layout
};
// Context-parallel ranks shard the weights too.
ParallelGroups parallel_groups(ProcessGroup& ranks, const Mesh& mesh);
Layout parallelize(Model& model, const ParallelGroups& groups, const ParallelOptions& options);

// Around the forward and backward pass of a microbatch, on all ranks. After the last of a step, the parameters' kept() have the
// gradients of all ranks. A parameter that no rank has used has none.
void begin_microbatch(const Layout& layout, bool is_last);
void end_microbatch(const Layout& layout, Model& model, bool is_last);

// With a pipeline, this replaces begin_microbatch() before all microbatches, and one end_microbatch() follows them. The stage's
// weights and gradients stay unsharded in between.
void begin_pipelined_step(const Layout& layout);

// Runs a microbatch without a backward pass, on all ranks.
void run_without_gradients(const Layout& layout, const std::function<void()>& passes);

// Forgets a microbatch in which another rank was lost, whose messages will not come. For callers that go on without it.
void abandon_microbatch(const Layout& layout);

// Whether ranks that share a model have parts of this parameter. Vectors are small: each has them whole.
bool is_split(const Parameter& parameter);

// Returns a parameter's values in its full shape, in any layout. All ranks call it. load_parameter() does the reverse.
at::Tensor gather_parameter(const Model& model, const Parameter& parameter, const Layout& layout);

// Until the next microbatch, every rank has the whole model, in the precision that it computes in.
void gather_weights(const Layout& layout);
// Undoes it where the ranks must run the model together, as in validation.
void release_weights(const Layout& layout);

// Returns how many of the model's hooks are those of the layout.
std::size_t count_hooks(const Layout& layout);

}  // namespace rhea
