#include "rhea/finetune/prepare_model.h"

#include "rhea/config/finetune_config.h"
#include "rhea/core/error.h"
#include "rhea/core/log.h"
#include "rhea/distributed/mesh.h"
#include "rhea/distributed/world.h"
#include "rhea/finetune/chat_tokens.h"
#include "rhea/finetune/finetuned_model.h"
#include "rhea/finetune/plan/finetune_plan.h"
#include "rhea/finetune/shared_conversions.h"
#include "rhea/models/moe_linear.h"
#include "rhea/parallel/exchange.h"
#include "rhea/parallel/frozen_weights.h"
#include "rhea/parallel/sharding.h"
#include "rhea/peft/moe_lora.h"
#include "rhea/pretrained/adapter.h"
#include "rhea/pretrained/provenance.h"
#include "rhea/pretrained/quantization/fake_quantization.h"
#include "rhea/train/build.h"
#include "rhea/train/memory/inference_plan.h"
#include "rhea/train/memory/memory_check.h"
#include "rhea/train/memory/memory_plan.h"
#include "rhea/train/memory/packed_weights.h"

#include <algorithm>

namespace rhea {
namespace {

void check_and_plan_memory(Model& model, const FinetuneConfig& config, const World& world, const RunPlace& place) {
  check_memory(config, model, place);
  Sharding* sharding = model.sharding();
  if (sharding == nullptr) {
    return;
  }
  const InferencePlan inference = plan_inference(config, model, place);
  sharding->peers = &world.group();
  sharding->shards_frozen_models = sharding->layout.is_sharded() && shards_frozen_weights(config, world.device());
  sharding->gathers_to_sample = inference.gathers_to_sample;
  sharding->gathers_to_evaluate = inference.gathers_to_evaluate;
  if (inference.has_shards) {
    log_info("inference: {} (parallelism.inference_weights)", describe_inference(inference, config));
  }
  const bool samples_slowly = !inference.gathers_to_sample && config.parallelism.tensor_parallel_degree == 1;
  if (config.unsharded_models().generates && samples_slowly && world.rank() == 0) {
    log_warning(
        "each sampled token all-gathers the whole model. With parallelism.tensor_parallel_degree, sampling is much faster");
  }
}

BackwardPrecision backward_precision(const FinetuneConfig& config, const Provenance& plan) {
  return config.subtracts_gradients() || !plan.qat_type.empty() ? BackwardPrecision::kAsForward : BackwardPrecision::kFastest;
}

void load_for_training(Model& model, const Layout& layout, const FinetuneConfig& config, const World& world,
                       const Pretrained& base, const Provenance& plan) {
  // Ranks that keep only shards take them from the mapped file, so the full model is never on a device.
  const bool is_full = config.adapter.is_none();
  const bool keeps_shards = layout.is_sharded() && (is_full || shards_frozen_weights(config, world.device()));
  const at::Device device = keeps_shards ? at::kCPU : world.device();
  const Pretrained mapped =
      device.is_cpu() && world.size() > 1 ? with_shared_conversions(base, model, world, config.dataset.cache_folder) : base;
  if (is_full || config.result.dtype != "auto") {  // the result is made of the stored values
    load_weights(model, mapped, device);
  } else {
    load_frozen_weights(model, mapped, device);
  }
  load_adapter(model, base, /*verifies_base=*/world.rank() == 0);  // an existing adapter is trained further
  // Reading a large base takes some ranks longer than the timeout of a collective.
  world.wait_for_all();
  const RunPlace place = place_of_model(world, model);
  check_and_plan_memory(model, config, world, place);
  const TensorTypes qat_types =
      plan.qat_type.empty() ? TensorTypes() : gguf_tensor_types(base, gguf_file_type(plan.qat_type).type);
  require_finer_weights(model, qat_types);
  const auto seed = static_cast<std::uint64_t>(config.debug.seed);
  if (is_full) {
    train_tokens(model, base, plan.trained_tokens);  // for their initialization; the next call merges them
    make_trainable(model, config.adapter, seed);
  } else {
    make_trainable(model, config.adapter, seed);  // freezes all existing parameters
    train_tokens(model, base, plan.trained_tokens);
  }
  check_adapter_layout(model, config);
  if (!qat_types.empty()) {
    add_fake_quantization(model, qat_types);
    log_info("quantization-aware training for {}: the model and its base are scored in that type",
             gguf_file_type(plan.qat_type).name);
  }
  if (keeps_shards) {
    move_shards(model, world.device());
  }
  if (is_full) {
    close_sharded_matrices(layout);
  } else if (!keeps_shards && qat_types.empty()) {
    constexpr double kUsableShare = 0.7;  // the rest is for scoring, and for other programs
    const auto planned = static_cast<double>(plan_finetuning(config, model, place.ranks, place.device).peak);
    keep_weights_packed(model, (kUsableShare * place.free.bytes) - planned);
  }
}

// `groups` is a Mesh or ParallelGroups.
PreparedModel prepare_in_groups(Model& model, const FinetunePlan& plan, const auto& groups) {
  const FinetuneConfig& config = plan.config();
  PreparedModel prepared = configure_model(model, config, plan.world(), groups, backward_precision(config, plan.provenance()));
  load_for_training(model, prepared.layout, config, plan.world(), plan.base(), plan.provenance());
  return prepared;
}

// Returns 0 if the layer has no adapter.
std::int64_t rank_of_adapter(const Model& model, const MoeLinear& layer) {
  for (const Parameter& parameter : model.parameters()) {
    if (parameter.name == layer.name + ".lora_A") {
      return parameter.shape.at(parameter.shape.size() - 2);
    }
  }
  return 0;
}

// Returns the name of a layer whose adapter, or lack of one, contradicts the settings; empty if there is none.
std::string layer_against_targets(const Model& model, const LoraConfig& lora) {
  for (const Linear& linear : model.linears()) {
    if (!lora.targets.empty() && gets_lora(linear, lora.targets) != (linear.addition != nullptr)) {
      return linear.name;
    }
  }
  for (const auto& layer : moe_linears(model)) {
    const std::int64_t asked =
        expert_lora_rank(model, *layer, {.rank = lora.rank, .targets = lora.targets, .expert_rank = lora.expert_rank});
    const std::int64_t rank = rank_of_adapter(model, *layer);
    if (layer->is_stack() && (lora.expert_rank > 0 ? asked != rank : (asked > 0) != (rank > 0))) {
      return layer->name;
    }
  }
  return {};
}

// A run that resumes keeps what it began with.
void require_adapter_targets(const Model& model, const FinetuneConfig& config) {
  const auto is_asked_for = [&origins = config.job.origins](const char* key) {
    return origins.contains(key) && origins.at(key) >= ValueOrigin::kFile;
  };
  const bool is_chosen = (is_asked_for("adapter.targets") && !config.adapter.targets.empty()) ||
                         (is_asked_for("adapter.expert_rank") && config.adapter.expert_rank > 0);
  if (!is_chosen || config.adapter.is_none() || !has_adapted_layers(model)) {
    return;
  }
  if (const std::string layer = layer_against_targets(model, config.adapter); !layer.empty()) {
    fail_usage(
        "the model has an adapter, which this run would continue, but adapter.targets or adapter.expert_rank asks for another in "
        "{}. Leave them out. For a new adapter, first merge this one with rhea export",
        layer);
  }
}

}  // namespace

void check_adapter_layout(const Model& model, const FinetuneConfig& config) {
  require_adapter_targets(model, config);
  const ParallelismConfig& parallelism = config.parallelism;
  const auto has_dora = [](const Linear& linear) { return linear.addition && linear.addition->magnitude; };
  if (parallelism.tensor_parallel_degree > 1 && std::ranges::any_of(model.linears(), has_dora)) {
    fail_usage("DoRA cannot be used with parallelism.tensor_parallel_degree > 1: it needs the norms of full weight rows");
  }
  if (config.training.mixed_precision_param == "int8" && std::ranges::any_of(model.linears(), has_dora)) {
    fail_usage("DoRA cannot be used with the precision int8: such layers have no int8 matmuls. Use auto");
  }
  if (config.model.qat != "none") {
    check_adapter_for_qat(model);
  }
  if (config.adapter.dropout > 0 && has_moe_adapter(model)) {
    fail_usage("adapter.dropout cannot be used with adapters on experts: set it to 0");
  }
  for (const Linear& linear : model.linears()) {
    if (linear.split == TensorSplit::kRowwise && linear.weight->blocks) {  // throws if a slice cuts a block
      narrow_columns(linear.weight->weight(), rows_of_part(linear.weight->shape[1], 0, parallelism.tensor_parallel_degree),
                     linear.weight->name);
    }
  }
}

TrainableModel build_model(const FinetunePlan& plan) {
  auto model = build_model(plan.base(), plan.config().training.seq_len);
  PreparedModel prepared = prepare_in_groups(*model, plan, plan.mesh());
  return {std::move(model), std::move(prepared)};
}

// One process has no layers to exchange, and all-reduces its gradients after the backward pass.
TrainableModel build_model(const FinetunePlan& plan, const ParallelGroups& groups) {
  auto model = build_model(plan.base(), plan.config().training.seq_len);
  const bool is_alone = plan.world().size() == 1;
  PreparedModel prepared =
      is_alone ? prepare_in_groups(*model, plan, Mesh(plan.world().ranks(), {})) : prepare_in_groups(*model, plan, groups);
  if (is_alone) {
    prepared.layout = Layout(groups.ranks);
  }
  return {std::move(model), std::move(prepared)};
}

}  // namespace rhea
