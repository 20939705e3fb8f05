#include "rhea/parallel/traffic.h"

#include "rhea/models/decoder.h"
#include "rhea/parallel/rank_share.h"

#include <algorithm>

namespace rhea {
namespace {

constexpr double kGradientBytes = 4;

// Of a tensor that `ranks` ranks put together, or sum and share out, each sends this part.
double sent_part(int ranks) {
  return (ranks - 1.0) / ranks;
}

double value_bytes(const Model& model) {
  return static_cast<double>(c10::elementSize(model.compute_dtype()));
}

// Elements that FSDP sends of. It shards a rank's experts over fewer ranks, which send a smaller part.
double sharded_elements(const RankShare& share, const TrafficOptions& options) {
  const int degree = options.degrees.expert;
  if (degree == 1) {
    return static_cast<double>(share.matrices);
  }
  const double own = static_cast<double>(share.foreign_experts) / (degree - 1);
  return static_cast<double>(share.matrices) - degree * own +
         own * sent_part(options.shards / degree) / sent_part(options.shards);
}

// Bytes of the matrices that are all-gathered in a step: for each forward pass, then those of the layers again for backward.
double gathered(const Model& model, const RankShare& share, const TrafficOptions& options) {
  const ModelShape& shape = model.shape();
  const Reshard reshard = options.degrees.pipeline > 1 ? Reshard::kNever : options.parallel.reshard_after_forward;
  const double table = static_cast<double>(shape.vocab_size * shape.dim) / options.degrees.tensor;
  const double matrices = sharded_elements(share, options);
  const double layers = matrices - static_cast<double>(share.tables) * table;
  const double again = reshard == Reshard::kNever ? 0
                       : reshard == Reshard::kDefault
                           ? layers * static_cast<double>(shape.layers - 1) / static_cast<double>(shape.layers)
                           : layers;
  // A tied table is gathered in float32.
  const double widened = shape.tied && share.tables > 0 ? table * (kGradientBytes - value_bytes(model)) : 0;
  const double times = reshard == Reshard::kNever ? 1 : static_cast<double>(options.microbatches);
  return times * ((matrices + again) * value_bytes(model) + widened);
}

double gradient_bytes(const Model& model, const RankShare& share, const TrafficOptions& options) {
  const ModelParallelDegrees& degrees = options.degrees;
  const int ranks = options.replicas * options.shards * degrees.tensor * degrees.pipeline;
  const auto matrices = static_cast<double>(share.matrices);
  const bool reduces_once = options.parallel.accumulate_unsharded || degrees.pipeline > 1;
  double elements = 2 * sent_part(ranks) * static_cast<double>(share.replicated);
  elements += sent_part(options.shards) * (reduces_once ? 1 : static_cast<double>(options.microbatches)) *
              sharded_elements(share, options);
  elements += 2 * sent_part(options.replicas) * matrices / options.shards;
  if (model.shape().tied && degrees.pipeline > 1 && share.tables > 0) {
    elements += static_cast<double>(model.output_weight().numel()) / degrees.tensor / options.shards;
  }
  return elements * kGradientBytes;
}

// Values for each of a rank's tokens.
double activation_values(const Model& model, const RankShare& share, const TrafficOptions& options) {
  const ModelShape& shape = model.shape();
  const ModelParallelDegrees& degrees = options.degrees;
  const auto dim = static_cast<double>(shape.dim), layers = static_cast<double>(share.layers);
  const double recomputed = options.recompute_every > 0 ? 1 / static_cast<double>(options.recompute_every) : 0;
  const int ends = (share.has_embedding ? 1 : 0) + (share.has_head ? 1 : 0);
  // A layer's two blocks: an all-gather and a reduce-scatter each way, and the input once more in backward.
  const double tensor = sent_part(degrees.tensor) * dim * (layers * (10 + 4 * recomputed) + 2 * ends);
  const double keys_values = 2 * static_cast<double>(shape.kv_heads * shape.head_dim) / degrees.tensor;
  const double context = (degrees.context - 1) * (layers * (2 + recomputed) * keys_values + (share.has_head ? 2 * dim : 0));
  const auto stages = static_cast<double>(share.stages.size()) / degrees.pipeline;
  const auto top_k = static_cast<double>(degrees.expert > 1 ? dynamic_cast<const Decoder&>(model).args().moe.top_k : 0);
  const double experts = sent_part(degrees.expert) * layers * (4 + 2 * recomputed) * top_k * dim;  // there and back
  return tensor + context + experts + (2 * stages - ends) * dim / degrees.tensor;
}

}  // namespace

std::int64_t bytes_sent_in_step(const Model& model, const TrafficOptions& options) {
  const ModelParallelDegrees& degrees = options.degrees;
  const auto trained = rank_shares(model, {}, {}, [](const Parameter& parameter) { return parameter.is_trained(); }).front();
  const double adapter = 2 * sent_part(options.replicas * options.shards * degrees.tensor * degrees.pipeline) *
                         static_cast<double>(trained.matrices + trained.replicated) * kGradientBytes;
  const bool has_adapter = trained.matrices + trained.replicated < model.num_parameters();
  const double tokens = static_cast<double>(options.microbatches * options.tokens) / degrees.context;
  double most = 0;
  for (const RankShare& share : rank_shares(model, degrees, options.parallel.pipeline)) {
    const double weights =
        !has_adapter || options.shards_frozen ? sent_part(options.shards) * gathered(model, share, options) : 0;
    const double activations = tokens * activation_values(model, share, options) * value_bytes(model);
    most = std::max(most, weights + activations + (has_adapter ? adapter : gradient_bytes(model, share, options)));
  }
  return static_cast<std::int64_t>(most);
}

}  // namespace rhea
