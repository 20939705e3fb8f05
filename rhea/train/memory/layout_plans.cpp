#include "rhea/train/memory/layout_plans.h"

#include "rhea/core/error.h"
#include "rhea/models/model.h"
#include "rhea/parallel/rank_share.h"
#include "rhea/parallel/traffic.h"
#include "rhea/train/build.h"

#include <c10/util/ScopeExit.h>

#include <algorithm>
#include <utility>

namespace rhea {
namespace {

// FLOPs that a device computes while it sends a byte: an assumption, between the links within and between machines.
constexpr double kCpuFlopsPerByte = 200, kGpuFlopsPerByte = 2000;

std::vector<int> divisors_of(int n, int most) {
  std::vector<int> divisors;
  for (int i = 1; i <= std::min(n, most); ++i) {
    if (n % i == 0) {
      divisors.push_back(i);
    }
  }
  return divisors;
}

std::vector<ModelParallelDegrees> model_splits(int ranks) {
  constexpr int kMostTensor = 8, kMostContext = 8, kMostPipeline = 32;
  std::vector<ModelParallelDegrees> splits;
  for (const int tensor : divisors_of(ranks, kMostTensor)) {
    for (const int context : divisors_of(ranks / tensor, kMostContext)) {
      for (const int pipeline : divisors_of(ranks / tensor / context, kMostPipeline)) {
        splits.push_back({.tensor = tensor, .pipeline = pipeline, .context = context});
      }
    }
  }
  return splits;
}

std::pair<bool, double> order_of(const LayoutPlan& plan, double free_bytes) {
  const auto memory = static_cast<double>(plan.memory);
  return {memory > free_bytes, memory > free_bytes ? memory : plan.slowdown};
}

}  // namespace

LayoutPlan plan_layout(const TrainConfig& config, const Model& model, int ranks, at::Device device, const PlannedMemory& memory) {
  const DataParallelDegrees data = data_parallel_degrees(config.parallelism, ranks);
  const ModelParallelDegrees degrees = model_parallel_degrees(config.parallelism);
  const ParallelOptions options = parallel_options(config);
  check_parallelism(model, degrees, options.pipeline);
  const std::int64_t microbatches = microbatches_per_step(config.training, data.size()), seq_len = config.training.seq_len;
  const std::int64_t tokens = config.training.local_batch_size * seq_len;
  const int shards = data.fsdp_size(degrees.context);
  LayoutPlan plan{.parallelism = config.parallelism, .memory = memory()};
  plan.parallelism.data_parallel_replicate_degree = data.replicate;
  plan.parallelism.data_parallel_shard_degree = data.shard;
  plan.traffic = bytes_sent_in_step(model, {.replicas = data.size() * degrees.context / shards,
                                            .shards = shards,
                                            .microbatches = microbatches,
                                            .parallel = options,
                                            .degrees = degrees,
                                            .tokens = tokens,
                                            .recompute_every = recompute_every(config.activation_checkpoint),
                                            .shards_frozen = shards_frozen_weights(config, device)});
  plan.bubble = degrees.pipeline > 1 ? pipeline_bubble(model, degrees.pipeline, options.pipeline, microbatches, seq_len) : 0;
  const double flops = static_cast<double>(model.causal_flops_per_token(seq_len)) * static_cast<double>(microbatches * tokens) /
                       static_cast<double>(config.parallelism.model_parallel_size());
  const double sending = static_cast<double>(plan.traffic) * (device.is_cpu() ? kCpuFlopsPerByte : kGpuFlopsPerByte);
  plan.slowdown = 1 / (1 - plan.bubble) + sending / flops;
  return plan;
}

std::vector<LayoutPlan> rank_layouts(TrainConfig& config, const Model& model, int ranks, at::Device device, double free_bytes,
                                     const PlannedMemory& memory) {
  const auto restore = c10::make_scope_exit([&config, parallelism = config.parallelism, training = config.training] {
    config.parallelism = parallelism;
    config.training = training;
  });
  const int batch_parts = data_parallel_degrees(config.parallelism, ranks).size();
  config.training.global_batch_size =
      microbatches_per_step(config.training, batch_parts) * batch_parts * config.training.local_batch_size;
  const auto order = [free_bytes](const LayoutPlan& plan) { return order_of(plan, free_bytes); };
  std::vector<LayoutPlan> plans;
  for (const ModelParallelDegrees& split : model_splits(ranks)) {
    config.parallelism.tensor_parallel_degree = split.tensor;
    config.parallelism.pipeline_parallel_degree = split.pipeline;
    config.parallelism.context_parallel_degree = split.context;
    config.parallelism.data_parallel_replicate_degree = -1;
    std::vector<LayoutPlan> of_split;
    for (const int shard : divisors_of(ranks / static_cast<int>(config.parallelism.model_parallel_size()), ranks)) {
      config.parallelism.data_parallel_shard_degree = shard;
      try {
        of_split.push_back(plan_layout(config, model, ranks, device, memory));
      } catch (const UsageError&) {
        if (config.parallelism.expert_parallel_degree == 1) {
          break;  // the model or the batch cannot be split so, whatever the number of shards
        }
      }
    }
    if (!of_split.empty()) {
      plans.push_back(std::ranges::min(of_split, {}, order));
    }
  }
  std::ranges::stable_sort(plans, {}, order);
  return plans;
}

std::string layouts_table(const std::vector<LayoutPlan>& plans, double free_bytes) {
  constexpr std::size_t kMost = 8;
  constexpr double kGib = 1 << 30;
  std::string text = "layouts     replicate  shard  tensor  pipeline  context  memory GiB  traffic GiB  bubble\n";
  for (std::size_t i = 0; i < std::min(plans.size(), kMost); ++i) {
    const auto& [degrees, memory, traffic, bubble, slowdown] = plans[i];
    text += fmt::format("{:21} {:6} {:7} {:9} {:8} {:11.2f} {:12.2f} {:6.0f}%{}\n", degrees.data_parallel_replicate_degree,
                        degrees.data_parallel_shard_degree, degrees.tensor_parallel_degree, degrees.pipeline_parallel_degree,
                        degrees.context_parallel_degree, static_cast<double>(memory) / kGib, static_cast<double>(traffic) / kGib,
                        100 * bubble, static_cast<double>(memory) > free_bytes ? "  does not fit" : "");
  }
  return text;
}

}  // namespace rhea
