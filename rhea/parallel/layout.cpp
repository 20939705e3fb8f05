#include "rhea/parallel/layout.h"

#include "rhea/core/error.h"
#include "rhea/core/row_range.h"
#include "rhea/distributed/mesh.h"
#include "rhea/distributed/world.h"
#include "rhea/models/decoder.h"
#include "rhea/models/model.h"
#include "rhea/parallel/context_parallel.h"
#include "rhea/parallel/exchange.h"
#include "rhea/parallel/expert_parallel.h"
#include "rhea/parallel/full_weights.h"
#include "rhea/parallel/pipeline.h"
#include "rhea/parallel/sharding.h"
#include "rhea/parallel/step_gradients.h"
#include "rhea/parallel/tensor_parallel.h"

#include <ATen/ops/empty.h>
#include <c10/core/GradMode.h>

#include <vector>

namespace rhea {
namespace {

ProcessGroup* if_several(ProcessGroup* group) {
  return group != nullptr && group->size() > 1 ? group : nullptr;
}

int size_of(const ProcessGroup* group) {
  return group != nullptr ? group->size() : 1;
}

// Tensor-parallel ranks have whole experts too.
void check_split_of_experts(const Model& model, const ModelParallelDegrees& degrees) {
  const auto* decoder = dynamic_cast<const Decoder*>(&model);
  const std::int64_t experts = decoder != nullptr ? decoder->args().moe.experts : 0;
  if (experts % (std::int64_t{degrees.tensor} * degrees.expert) != 0) {
    fail_usage("parallelism.tensor_parallel_degree = {} times expert_parallel_degree = {} must divide the model's {} experts",
               degrees.tensor, degrees.expert, experts);
  }
}

void keep_rows(Parameter& parameter, const ProcessGroup& shards) {
  std::vector<std::int64_t> shape = parameter.local_shape();
  const RowRange rows = rows_of_part(shape.front(), shards.rank(), shards.size());
  shape.front() = rows.count;
  parameter.shard = at::empty(shape, at::TensorOptions(at::kFloat).device(at::kMeta));
  parameter.first_row = rows.first;
}

void apply_data_parallel(Model& model, Layout& layout, const ParallelGroups& groups, const ParallelOptions& options) {
  layout.shards = if_several(&groups.shards);
  layout.is_first_copy = !layout.is_sharded() || groups.replicas.rank() == 0;
  for (Parameter& parameter : model.parameters()) {
    // What tensor parallelism does not split has partial gradients on its ranks, and is treated like a vector.
    if (layout.experts != nullptr && is_expert_stack(parameter)) {
      keep_rows(parameter, *layout.expert_shards);
    } else if (layout.is_sharded() && is_split(parameter) && parameter.placement.size == size_of(layout.tensor)) {
      keep_rows(parameter, groups.shards);
    } else {
      parameter.placement = {};
    }
  }
  layout.exchange = std::make_shared<Exchange>(model, groups.shards, groups.replicas, options, layout.expert_shards);
  Model::Hooks hooks;
  hooks.before_forward = [exchange = layout.exchange](at::Tensor& /*tokens*/, Model::Context& /*context*/) {
    exchange->build_units();
  };
  hooks.part = [exchange = layout.exchange](std::int64_t part, const at::Tensor& x, const Model::Context& /*context*/,
                                            const Model::Body& next) { return exchange->run(part, next, x); };
  model.hooks().push_back(std::move(hooks));
}

}  // namespace

int Layout::model_parallel_size() const {
  return loss_copies() * (pipeline ? pipeline->group().size() : 1);
}

bool Layout::reports_loss() const {
  return (tensor == nullptr || tensor->rank() == 0) && (context == nullptr || context->rank() == 0) &&
         (!pipeline || pipeline->group().rank() == 0);
}

void check_parallelism(const Model& model, const ModelParallelDegrees& degrees, const PipelineOptions& options) {
  const auto require = [&model](Parallelism kind, const char* name, int degree) {
    if (const std::string reason = degree > 1 ? model.why_unsupported(kind) : ""; !reason.empty()) {
      fail_usage("parallelism.{}_parallel_degree = {} cannot be used with this model: {}", name, degree, reason);
    }
  };
  require(Parallelism::kTensor, "tensor", degrees.tensor);
  require(Parallelism::kPipeline, "pipeline", degrees.pipeline);
  require(Parallelism::kContext, "context", degrees.context);
  if (degrees.tensor > 1) {
    check_tensor_parallel(model, degrees.tensor);
  }
  if (degrees.expert > 1) {
    check_expert_parallel(model, degrees.expert);
  }
  check_split_of_experts(model, degrees);
  if (degrees.pipeline > 1) {
    split_into_stages(model.shape().layers, degrees.pipeline, options);
  }
}

ParallelGroups parallel_groups(ProcessGroup& ranks, const Mesh& mesh) {
  return {.ranks = ranks,
          .shards = mesh.flattened_group({kDataParallelShard, kExpertParallel, kContextParallel}),
          .replicas = mesh.group(kDataParallelReplicate),
          .tensor = &mesh.group(kTensorParallel),
          .context = &mesh.group(kContextParallel),
          .pipeline = &mesh.group(kPipelineParallel),
          .experts = &mesh.group(kExpertParallel),
          .expert_shards = &mesh.flattened_group({kDataParallelShard, kContextParallel})};
}

Layout parallelize(Model& model, const World& world, const Mesh& mesh, const ParallelOptions& options) {
  if (world.size() == 1) {
    return {world.group()};
  }
  return parallelize(model, parallel_groups(world.group(), mesh), options);
}

// Each technique's hooks run inside those of the one before.
Layout parallelize(Model& model, const ParallelGroups& groups, const ParallelOptions& options) {
  check_parallelism(model, {size_of(groups.tensor), size_of(groups.pipeline), size_of(groups.context), size_of(groups.experts)},
                    options.pipeline);
  Layout layout(groups.ranks);
  layout.tensor = if_several(groups.tensor);
  layout.context = if_several(groups.context);
  if (size_of(groups.pipeline) > 1) {
    layout.pipeline = apply_pipeline_parallel(model, *groups.pipeline, options.pipeline, size_of(groups.tensor));
  }
  if (layout.context != nullptr) {
    apply_context_parallel(model, *layout.context);
  }
  if (layout.tensor != nullptr) {
    apply_tensor_parallel(model, *layout.tensor);
  }
  if (size_of(groups.experts) > 1) {
    layout.experts = groups.experts;
    layout.expert_shards = groups.expert_shards;
    apply_expert_parallel(model, *layout.experts);
  }
  apply_data_parallel(model, layout, groups, options);
  layout.full_weights = std::make_shared<FullWeights>(model);
  model.set_sharding(std::make_shared<Sharding>(
      Sharding{.layout = layout, .groups = groups, .pipeline = options.pipeline, .peers = &groups.ranks}));
  return layout;
}

void begin_microbatch(const Layout& layout, bool is_last) {
  layout.ranks->require_all();  // a step may have many microbatches, and the ranks send each other nothing before the last
  if (layout.full_weights) {
    layout.full_weights->release();
  }
  if (layout.exchange) {
    layout.exchange->begin(is_last);
  }
}

void begin_pipelined_step(const Layout& layout) {
  begin_microbatch(layout, /*is_last=*/true);
  layout.exchange->hold();
}

void end_microbatch(const Layout& layout, Model& model, bool is_last) {
  if (layout.exchange) {
    layout.exchange->finish();
  }
  if (is_last) {
    complete_gradients(model, layout);
  }
}

void run_without_gradients(const Layout& layout, const std::function<void()>& passes) {
  const c10::NoGradGuard no_grad;
  if (layout.exchange) {
    layout.exchange->without_gradients(passes);
  } else {
    passes();
  }
}

void abandon_microbatch(const Layout& layout) {
  if (layout.exchange) {
    layout.exchange->abandon();
  }
}

bool is_split(const Parameter& parameter) {
  return parameter.shape.size() > 1;
}

void gather_weights(const Layout& layout) {
  if (layout.model_parallel_size() > 1 || layout.experts != nullptr ||
      (layout.full_weights && layout.full_weights->has_frozen_shards())) {
    layout.full_weights->gather(layout);
  } else if (layout.exchange) {
    layout.exchange->gather_all();
  }
}

void release_weights(const Layout& layout) {
  if (layout.full_weights) {
    layout.full_weights->release();
  }
  if (layout.exchange) {
    layout.exchange->refresh();
  }
}

std::size_t count_hooks(const Layout& layout) {
  const std::array techniques = {layout.pipeline != nullptr, layout.context != nullptr, layout.tensor != nullptr,
                                 layout.exchange != nullptr};
  return std::ranges::count(techniques, true);
}

}  // namespace rhea
