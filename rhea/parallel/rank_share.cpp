#include "rhea/parallel/rank_share.h"

#include "rhea/models/model.h"
#include "rhea/parallel/expert_parallel.h"
#include "rhea/parallel/tensor_parallel.h"

#include <algorithm>

namespace rhea {
namespace {

std::vector<PipelineStage> stages_of(const Model& model, int ranks, const PipelineOptions& options) {
  const std::int64_t layers = model.shape().layers;
  return ranks == 1 ? std::vector{PipelineStage{.first_part = 0, .end_part = layers + 2}}
                    : split_into_stages(layers, ranks, options);
}

std::int64_t layers_of(const PipelineStage& stage, std::int64_t model_layers) {
  return std::min(stage.end_part, model_layers + 1) - std::max<std::int64_t>(stage.first_part, 1);
}

}  // namespace

std::vector<RankShare> rank_shares(const Model& model, const ModelParallelDegrees& degrees, const PipelineOptions& options,
                                   bool (*counts)(const Parameter&)) {
  const std::vector<PipelineStage> stages = stages_of(model, degrees.pipeline, options);
  std::vector<RankShare> shares(degrees.pipeline, RankShare{.stages = stages});
  std::vector<RankShare*> owners;  // of each part
  for (std::size_t stage = 0; stage < stages.size(); ++stage) {
    RankShare& share = shares[stage % shares.size()];
    share.pipeline_rank = static_cast<int>(stage % shares.size());
    share.layers += layers_of(stages[stage], model.shape().layers);
    owners.resize(stages[stage].end_part, &share);
  }
  shares.front().has_embedding = shares.back().has_head = true;
  shares.front().tables = 1;
  shares.back().tables += model.shape().tied && shares.size() == 1 ? 0 : 1;
  const auto sliced = tensor_parallel_dims(model);
  std::int64_t replicated = 0;
  std::vector<std::int64_t> units(owners.size());
  for (const Parameter& parameter : model.parameters()) {
    if (counts != nullptr && !counts(parameter)) {
      continue;
    }
    if (!is_split(parameter) || (degrees.tensor > 1 && !sliced.contains(&parameter))) {
      replicated += parameter.numel();
      continue;
    }
    RankShare* owner = owners[model.unit_of(parameter)];
    owner->foreign_experts +=
        is_expert_stack(parameter) ? parameter.numel() / degrees.tensor / degrees.expert * (degrees.expert - 1) : 0;
    units[model.unit_of(parameter)] += parameter.numel() / degrees.tensor / (is_expert_stack(parameter) ? degrees.expert : 1);
    owner->matrices += parameter.numel() / degrees.tensor;
    if (&parameter == &model.output_weight() && owner != &shares.back()) {
      shares.back().matrices += parameter.numel() / degrees.tensor;
    }
  }
  for (RankShare& share : shares) {
    share.replicated = replicated;
    share.largest_layer = *std::max_element(units.begin() + 1, units.end() - 1);
  }
  return shares;
}

double pipeline_bubble(const Model& model, int ranks, const PipelineOptions& options, std::int64_t microbatches,
                       std::int64_t seq_len) {
  const ModelShape& shape = model.shape();
  const auto head = static_cast<double>(6 * shape.vocab_size * shape.dim);
  const double layer = (static_cast<double>(model.causal_flops_per_token(seq_len)) - head) / static_cast<double>(shape.layers);
  std::vector<double> costs;
  for (const PipelineStage& stage : stages_of(model, ranks, options)) {
    const double flops = layer * static_cast<double>(layers_of(stage, shape.layers)) + (stage.has(shape.layers + 1) ? head : 0);
    costs.push_back(std::max(flops, 1.0));
  }
  const auto stages = static_cast<int>(costs.size());
  return simulate(build_schedule(options.schedule, ranks, stages, static_cast<int>(microbatches)), costs).bubble;
}

}  // namespace rhea
