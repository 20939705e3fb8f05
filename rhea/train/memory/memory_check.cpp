#include "rhea/train/memory/memory_check.h"

#include "rhea/checkpoint/spill.h"
#include "rhea/config/finetune_config.h"
#include "rhea/config/pretrain_config.h"
#include "rhea/config/run_config.h"
#include "rhea/core/error.h"
#include "rhea/distributed/world.h"
#include "rhea/models/build_model.h"
#include "rhea/train/build.h"
#include "rhea/train/memory/device_memory.h"
#include "rhea/train/memory/finetune_plan.h"
#include "rhea/train/memory/memory_plan.h"
#include "rhea/train/mixed_precision.h"

#include <algorithm>
#include <bit>
#include <cstdlib>
#include <functional>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

namespace rhea {
namespace {

// Of free memory. The rest is for whatever else grows meanwhile.
constexpr double kUsableShare = 0.95;

std::unique_ptr<Model> build_shapes(const PretrainConfig& config, at::Device device = at::kCPU) {
  auto model = build_model(config, /*tokenizer_vocab_size=*/0);
  plan_precision(config.training.mixed_precision_param, *model, device);
  return model;
}

// Bytes that a rank is planned to need with a configuration.
template <class Config>
using Planned = std::function<double(const Config&)>;

Planned<PretrainConfig> pretraining_on(const RunPlace& place) {
  return [ranks = place.ranks, device = place.device](const PretrainConfig& config) {
    const auto model = build_shapes(config, device);
    return static_cast<double>(plan_memory(*model, memory_plan_options(config, *model, ranks, device)).peak);
  };
}

// Raises `rows` from 1 to the largest count of at most `most` that fits.
void raise(std::int64_t& rows, std::int64_t most, const std::function<bool()>& fits) {
  std::int64_t low = 1;
  while (low < most) {
    rows = low + (most - low + 1) / 2;
    fits() ? low = rows : most = rows - 1;
  }
  rows = low;
}

// The largest count of at most `rows` that global_batch_size is a multiple of.
std::int64_t rows_that_divide(const TrainingConfig& training, int ranks, std::int64_t rows) {
  while (training.global_batch_size > 0 && training.global_batch_size / ranks % rows != 0) {
    --rows;
  }
  return rows;
}

template <class Config>
using Found = std::optional<Config>;

template <class Config>
Found<Config> with_smaller_batches(Config config, const RunPlace& place, const Planned<Config>& planned) {
  const auto fits = [&] { return planned(config) <= kUsableShare * place.free.bytes; };
  const std::int64_t rows = std::exchange(config.training.local_batch_size, 1);
  const std::int64_t validation_rows = std::exchange(config.validation.local_batch_size, 1);
  if (!fits()) {
    return std::nullopt;
  }
  raise(config.training.local_batch_size, rows, fits);
  const int batch_parts = data_parallel_degrees(config.parallelism, place.ranks).size();
  config.training.local_batch_size = rows_that_divide(config.training, batch_parts, config.training.local_batch_size);
  raise(config.validation.local_batch_size, validation_rows, fits);
  return config;
}

// What costs time only. Recomputing costs it in every step, saving without a copy whenever a checkpoint is written.
template <class Config>
Found<Config> with_savings(const Config& config, const RunPlace& place, const Planned<Config>& planned) {
  for (const bool without_copy : {false, true}) {
    for (const bool recompute_all : {false, true}) {
      Config candidate = config;
      if (recompute_all) {
        candidate.activation_checkpoint.mode = "full";
      }
      if (without_copy && config.checkpoint.enable) {
        candidate.checkpoint.async_mode = "disabled";
      }
      if (auto found = with_smaller_batches(candidate, place, planned)) {
        return found;
      }
    }
  }
  return std::nullopt;
}

template <class Config>
Found<Config> with_shorter_rows(Config config, const RunPlace& place, const Planned<Config>& planned) {
  constexpr std::int64_t kShortest = 256;
  while (config.training.seq_len > kShortest) {
    config.training.seq_len = std::int64_t{1} << (std::bit_width(static_cast<std::uint64_t>(config.training.seq_len - 1)) - 1);
    if (auto found = with_savings(config, place, planned)) {
      return found;
    }
  }
  return std::nullopt;
}

template <class Config>
Config shared_by(Config config, int ranks) {
  config.parallelism.data_parallel_replicate_degree = -1;
  config.parallelism.data_parallel_shard_degree = ranks;
  return config;
}

// The model shared by as few ranks as it takes: the fewer, the less they send.
template <class Config>
Found<Config> with_more_shards(const Config& config, const RunPlace& place, const Planned<Config>& planned) {
  const DataParallelDegrees degrees = data_parallel_degrees(config.parallelism, place.ranks);
  for (int shards = degrees.shard + 1; shards <= degrees.size(); ++shards) {
    if (degrees.size() % shards == 0 && planned(shared_by(config, shards)) <= kUsableShare * place.free.bytes) {
      return shared_by(config, shards);
    }
  }
  return std::nullopt;
}

template <class Config>
Found<Config> with_same_model(const Config& config, const RunPlace& place, const Planned<Config>& planned) {
  if (auto found = with_more_shards(config, place, planned)) {
    return found;
  }
  if (auto found = with_savings(config, place, planned)) {
    return found;
  }
  const Config shared = shared_by(config, data_parallel_degrees(config.parallelism, place.ranks).size());
  if (planned(shared) >= planned(config)) {  // an adapter is not shared
    return with_shorter_rows(config, place, planned);
  }
  auto found = with_savings(shared, place, planned);
  return found ? found : with_shorter_rows(shared, place, planned);
}

// Tries 8-bit moments, with bf16 weights and gradients where the run allows them.
template <class Config>
Found<Config> with_fewer_bits(Config config, const RunPlace& place, const Planned<Config>& planned, bool takes_bfloat16) {
  if (!config.optimizer.is_adamw()) {
    return std::nullopt;
  }
  config.optimizer.name = "AdamW8bit";
  if (takes_bfloat16 && config.training.mixed_precision_param != "float16") {
    config.training.dtype = "bfloat16";
  }
  return with_same_model(config, place, planned);
}

Found<PretrainConfig> with_smaller_model(const PretrainConfig& config, const RunPlace& place) {
  const bool is_flavor = !config.model.custom && config.model.config.empty() && !config.model.overrides_shape();
  if (!is_flavor || config.parallelism.model_parallel_size() > 1) {  // another size may not split so
    return std::nullopt;
  }
  const auto wanted = build_shapes(config);
  std::vector<std::pair<std::int64_t, PretrainConfig>> sizes;
  for (const std::string& size : model_sizes(config.model.name)) {
    if (size == "auto") {
      continue;
    }
    PretrainConfig candidate = config;
    candidate.model.flavor = size;
    // A tokenizer that exists keeps its entries; one that the run trains gets as many as the model has.
    if (!config.tokenizer.path.empty() && build_shapes(candidate)->shape().vocab_size < wanted->shape().vocab_size) {
      candidate.model.vocab_size = wanted->shape().vocab_size;
    }
    sizes.emplace_back(build_shapes(candidate)->num_parameters(), candidate);
  }
  std::stable_sort(sizes.begin(), sizes.end(), [](const auto& a, const auto& b) { return a.first > b.first; });
  for (const auto& [parameters, candidate] : sizes) {
    if (parameters < wanted->num_parameters()) {
      if (auto found = with_same_model(candidate, place, pretraining_on(place))) {
        return found;
      }
    }
  }
  return std::nullopt;
}

std::string text_of(const Field& field) {
  const auto* const* text = std::get_if<std::string*>(&field);
  return text != nullptr ? **text : to_toml(field);
}

// The keys that differ, with their values in `to`.
std::string overrides(const TrainConfig& from, const TrainConfig& to) {
  const KeyTable before = keys_of(from), after = keys_of(to);
  std::string changed;
  for (std::size_t i = 0; i < after.keys().size(); ++i) {
    const Key& key = after.keys()[i];
    if (to_toml(key.field) != to_toml(before.keys()[i].field)) {
      changed += fmt::format("{}{}={}", changed.empty() ? "" : " ", key.full_name(), text_of(key.field));
    }
  }
  return changed;
}

// `fitting`: the overrides with which the run fits, or why none do.
[[noreturn]] void refuse(const RunPlace& place, double planned, const std::string& fitting) {
  constexpr double kGiB = 1 << 30;
  fail_usage("{} {:.2f} GiB of memory, but {:.2f} GiB are free{}: {} (training.check_memory=false starts it anyway)",
             place.ranks > 1 ? "each rank of this run needs" : "this run needs", planned / kGiB, place.free.bytes / kGiB,
             place.free.limit.empty() ? "" : fmt::format(" ({})", place.free.limit), fitting);
}

// Weights that are on a GPU already, or that loading has converted on a CPU. The plan counts them, so they must not reduce the
// free memory too. A mapped file does not reduce it.
std::int64_t allocated_weight_bytes(const Model& model, at::Device device) {
  std::int64_t bytes = 0;
  for (const Parameter& parameter : model.parameters()) {
    const at::Tensor& kept = parameter.shard.defined() ? parameter.shard : parameter.tensor;
    const bool is_allocated = kept.is_cuda() || (device.is_cpu() && kept.is_cpu() && !is_file_backed(kept));
    bytes += is_allocated ? static_cast<std::int64_t>(kept.nbytes()) : 0;
  }
  return bytes;
}

// The least that a rank found. None allocates before all have looked. `loaded`: bytes of the plan that are already allocated.
RunPlace place_of(const World& world, std::int64_t loaded = 0) {
  world.wait_for_all();  // a download may have taken some ranks long
  RunPlace place = run_place_here(world.size(), std::min(ranks_on_this_machine(1), world.size()), world.device());
  place.free.bytes = all_reduce(world.group(), place.free.bytes + static_cast<double>(loaded), ReduceOp::kMin);
  return place;
}

}  // namespace

double free_bytes_per_rank(const World& world) {
  return place_of(world).free.bytes;
}

RunPlace run_place_here(int ranks, int ranks_here, at::Device device) {
  return {.ranks = ranks, .device = device, .free = free_device_memory(device, ranks_here)};
}

std::string overrides_that_fit(const PretrainConfig& config, const RunPlace& place) {
  auto found = with_same_model(config, place, pretraining_on(place));
  if (!found) {
    found = with_fewer_bits(config, place, pretraining_on(place), /*takes_bfloat16=*/config.copies_of_weights() == 0);
  }
  if (!found) {
    found = with_smaller_model(config, place);
  }
  return found ? overrides(config, *found) : "";
}

void check_memory(const PretrainConfig& config, const RunPlace& place) {
  const double planned = pretraining_on(place)(config);
  if (!config.training.check_memory || planned <= place.free.bytes) {
    return;
  }
  const std::string fitting = overrides_that_fit(config, place);
  refuse(place, planned,
         fitting.empty() ? fmt::format("not even the smallest {} model fits", config.model.name) : fitting + " fits");
}

void check_memory(const PretrainConfig& config, const World& world) {
  check_memory(config, place_of(world));
}

MemoryPlan plan_finetuning(const FinetuneConfig& config, Model& model, int ranks, at::Device device) {
  return plan_from_base(config, config.unsharded_models(), model, ranks, device);
}

RunPlace place_of_model(const World& world, const Model& model) {
  return place_of(world, allocated_weight_bytes(model, world.device()));
}

void check_memory(const FinetuneConfig& config, Model& model, const RunPlace& place) {
  const Planned<FinetuneConfig> planned = [&](FinetuneConfig candidate) {
    if (candidate.parallelism.inference_weights == "auto") {
      candidate.parallelism.inference_weights = "shard";  // which a run falls back to
    }
    // A candidate is a copy, and no longer of the recipe's class.
    return static_cast<double>(plan_from_base(candidate, config.unsharded_models(), model, place.ranks, place.device).peak);
  };
  if (planned(config) <= place.free.bytes || !config.training.check_memory) {
    return;
  }
  auto found = with_same_model(config, place, planned);
  if (!found && config.adapter.is_none()) {
    const bool takes_bfloat16 = config.model.qat == "none";
    FinetuneConfig compact = config;
    if (takes_bfloat16 && config.checkpoint.enable) {
      compact.checkpoint.async_mode = "disabled";  // the default of a new run in bf16
    }
    found = with_fewer_bits(compact, place, planned, takes_bfloat16);
  }
  if (!found && config.adapter.is_none()) {
    FinetuneConfig with_adapter = config;
    with_adapter.adapter.kind = "lora";
    with_adapter.training.dtype = "float32";
    found = with_same_model(with_adapter, place, planned);
  }
  refuse(place, planned(config), found ? overrides(config, *found) + " fits" : "choose a smaller model");
}

}  // namespace rhea
