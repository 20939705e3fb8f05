#include "rhea/ft/config/fault_tolerant_config.h"

#include "rhea/config/key_table.h"
#include "rhea/config/run_config.h"
#include "rhea/config/scaling/auto_settings.h"
#include "rhea/core/error.h"
#include "rhea/core/log.h"

#include <algorithm>
#include <filesystem>
#include <utility>
#include "rhea/ft/config/replica_settings.h"

namespace rhea {
namespace {

// build_mesh() rejects degrees that do not fit the ranks.
std::int64_t data_parallel_ranks(const TrainConfig& config, int ranks) {
  return std::max<std::int64_t>(1, ranks / config.parallelism.model_parallel_size());
}

namespace fs = std::filesystem;

// Also handles "." and a trailing slash.
std::string name_of_folder(const fs::path& folder) {
  return (fs::absolute(folder) / "").lexically_normal().parent_path().filename().string();
}

// Points a run folder in initial_load_path at its checkpoints, before checkpoint.folder becomes relative to the replica's folder.
void resolve_initial_run(CheckpointConfig& checkpoint) {
  const fs::path run = checkpoint.initial_load_path;
  if (run.empty()) {
    return;
  }
  const bool is_plain_run = fs::exists(run / "metrics.jsonl") && !name_of_folder(run).starts_with("replica-");
  if (is_plain_run || fs::is_directory(run / checkpoint.folder)) {
    checkpoint.initial_load_path = (run / checkpoint.folder).string();
  }
}

}  // namespace

void FaultToleranceConfig::declare(KeyTable& keys) {
  constexpr std::int64_t kMost = 1 << 20;
  if (keys.has_key("training.global_batch_size")) {
    keys.require_key("training", "global_batch_size", "").default_note = ", which counts the ranks of all groups";
  }
  keys.section("fault_tolerance", "Replica groups that may fail and rejoin");
  keys.add("enable", &enable, "train with the other replica groups; false is rejected: pretrain and finetune train alone");
  keys.add("group_size", &group_size,
           "replica groups of the job. A step takes a microbatch for each of their ranks, or what training.global_batch_size "
           "says, and the live groups divide them",
           between(1, kMost));
  keys.add("replica_id", &replica_id, "the number of this group, from 0; in pre-training it writes to job.dump_folder/replica-N",
           between(0, kMost));
  keys.add("lighthouse", &lighthouse,
           "where `rhea lighthouse` runs; default: TORCHFT_LIGHTHOUSE in the environment, or http://localhost:29510");
  keys.set_affects(Affects::kNothing);
}

void FaultTolerantConfig::declare(KeyTable& keys) {
  PretrainConfig::declare(keys);
  keys.remove_if([](const Key& key) { return key.name == "skip_steps"; });  // replicas read ahead of their step
  fault_tolerance.declare(keys);
}

// Defaults for steps that are rounds.
DilocoConfig::DilocoConfig() {
  fault_tolerance.sync_steps = 20;
  training.steps = 500;
  lr_scheduler.warmup_steps = 10;
  metrics.log_freq = 1;
  checkpoint.interval = 25;
}

void DilocoConfig::declare(KeyTable& keys) {
  FaultTolerantConfig::declare(keys);  // whose last section goes on
  keys.add("sync_steps", &fault_tolerance.sync_steps,
           "inner steps of each group between outer optimizer steps. Together they are one step of the run: training.steps, "
           "lr_scheduler.*, metrics.log_freq and checkpoint.interval count rounds of them",
           at_least(1));
  keys.add("num_fragments", &num_fragments, "number of model fragments; each round synchronizes the next fragment",
           between(1, 1000));
  keys.add("outer_lr", &outer_lr, "learning rate of the outer optimizer; 1 with outer_momentum=0: Local SGD", greater_than(0));
  keys.add("outer_momentum", &outer_momentum, "Nesterov momentum of the outer optimizer",
           {.least = 0, .most = 1, .below_most = true});
  keys.add("fragment_sync_delay", &fragment_sync_delay,
           "inner steps at the end of a round that overlap its all-reduce. Their changes are averaged in a later round, so a "
           "checkpoint lacks them",
           at_least(0));
  keys.add("should_quantize", &should_quantize, "all-reduce the pseudo-gradients in 8 bits");
}

int DilocoConfig::copies_of_weights() const {
  if (fragment_sync_delay > 0) {
    return 4;
  }
  return num_fragments > 1 ? 3 : 2;
}

std::size_t microbatches_of_local_step(const DilocoConfig& config, int ranks) {
  const std::int64_t of_round = config.training.global_batch_size / config.training.local_batch_size;
  const std::int64_t steps =
      config.fault_tolerance.sync_steps * config.fault_tolerance.group_size * data_parallel_ranks(config, ranks);
  return static_cast<std::size_t>(std::max<std::int64_t>(of_round / steps, 1));
}

namespace {

std::string learning_settings_among(const TrainConfig& config, const std::function<bool(const Key&)>& is_wanted) {
  std::string text;
  const KeyTable keys = keys_of(config);
  for (const Key& key : keys.keys()) {
    const bool is_own = key.section == "checkpoint" || key.section == "validation";  // each group loads and validates alone
    if (changes_learning(key) && !is_own && key.saved == Saved::kAsIs && is_wanted(key)) {
      text += fmt::format("{} = {}\n", key.full_name(), to_toml(key.field));
    }
  }
  return text;
}

}  // namespace

std::string learning_settings(const TrainConfig& config) {
  return learning_settings_among(config, [](const Key& /*key*/) { return true; }) + describe_own_settings(config);
}

std::string update_settings(const TrainConfig& config) {
  return learning_settings_among(config, [](const Key& key) {
    return key.section == "optimizer" || key.section == "lr_scheduler" || key.full_name() == "training.max_norm" ||
           key.full_name() == "training.steps";
  });
}

void check_replica(const FaultToleranceConfig& config, const OptimizerConfig& optimizer, const char* plain_recipe) {
  if (!config.enable) {
    fail_usage("fault_tolerance.enable = false: to train without other replica groups, run the {} recipe", plain_recipe);
  }
  if (config.replica_id >= config.group_size) {
    fail_usage("fault_tolerance.replica_id = {} must be less than fault_tolerance.group_size = {}", config.replica_id,
               config.group_size);
  }
  PretrainConfig updating;
  updating.optimizer = optimizer;
  check_rules(RunFeatures(updating), "synchronous replicas", replica_rules());
}

const FeatureRules& replica_rules() {
  using enum RunFeature;
  static const FeatureRules rules = {
      {"synchronous replicas",
       {kMuon},
       "they must compute bitwise identical updates, but Muon's matmuls depend on the CPU and the number of threads. Use AdamW, "
       "or the pretrain_diloco recipe"},
      {"pretrain_diloco", {kBf16Weights}, "it would round DiLoCo's outer updates away"},
      {"fine-tuning on replicas", {kPictures}, "use rhea finetune, which resumes after a failure"},
      {"fine-tuning on replicas", {kNoCheckpoints}, "a replica that rejoins needs a checkpoint of the state that it receives"},
      {"fine-tuning on replicas",
       {kTensorParallelism, kPipelineParallelism, kContextParallelism, kExpertParallelism},
       "a replica shards its model with FSDP"},
      {"pretrain_torchft",
       {kTensorParallelism, kPipelineParallelism, kContextParallelism, kExpertParallelism},
       "a group has one process"},
      {"pretrain_torchft",
       {kAdamW8bit, kMuon, kSgd, kBf16Weights, kMatrixDecay, kEmbeddingLr, kOutlierGuard, kFloat16, kBudget, kTargetLoss,
        kStreaming, kEpochs, kHoldOut, kValidationFile},
       "torchft's Python replicas must apply the same updates, and its protocol does not coordinate this setting"},
  };
  return rules;
}

void reject_auto_flavor(const TrainConfig& config) {
  if (has_auto_flavor(config)) {
    fail_usage(
        "model.flavor=auto does not choose for replica groups. `rhea validate llama3/auto` prints its choices: give them with "
        "another model.flavor");
  }
}

void check(const FaultTolerantConfig& config) {
  check_dataset(config.dataset);
  check_plan(config);
  refuse_pairs(config.dataset);
}

void check_plan(const FaultTolerantConfig& config) {
  check_plan(static_cast<const PretrainConfig&>(config));
  config.check_recipe();
}

void FaultTolerantConfig::check_recipe() const {
  reject_auto_flavor(*this);
  check_replica(fault_tolerance, optimizer, "pretrain");
  check_rules(RunFeatures(*this), job.recipe, replica_rules());
}

void DilocoConfig::check_recipe() const {
  if (num_fragments > training.steps) {
    fail_usage("fault_tolerance.num_fragments = {} exceeds training.steps = {}, but each fragment needs a round to be trained",
               num_fragments, training.steps);
  }
  if (fragment_sync_delay >= fault_tolerance.sync_steps) {
    fail_usage("fault_tolerance.fragment_sync_delay = {} must be less than fault_tolerance.sync_steps = {}", fragment_sync_delay,
               fault_tolerance.sync_steps);
  }
  reject_auto_flavor(*this);
  check_replica(fault_tolerance, OptimizerConfig(),
                "pretrain");  // the replicas share only the outer update, which is elementwise
  check_rules(RunFeatures(*this), "pretrain_diloco", replica_rules());
}

void share_job_folder(TrainConfig& config, const FaultToleranceConfig& replica, int ranks) {
  const std::string folder = fmt::format("replica-{}", replica.replica_id);
  const fs::path given = config.job.dump_folder;
  // The name alone proves nothing: a new job's folder may be called replica-0 too.
  const bool has_replica_name = !given.empty() && name_of_folder(given) == folder;
  const bool is_replica_folder = has_replica_name && fs::exists(given / "config.toml");
  const bool finds_checkpoints =
      config.checkpoint.folder.starts_with("../") || (is_replica_folder && fs::exists(given / config.checkpoint.folder));
  if (has_replica_name && finds_checkpoints && config.training.global_batch_size > 0) {
    return;  // the run is resumed from its own configuration
  }
  if (!is_replica_folder) {
    config.job.dump_folder += "/" + folder;
  }
  resolve_initial_run(config.checkpoint);
  if (!std::filesystem::exists(std::filesystem::path(config.job.dump_folder) / config.checkpoint.folder)) {
    config.checkpoint.folder = "../" + config.checkpoint.folder;  // a group that has checkpoints of its own keeps them
  }
  if (config.training.global_batch_size < 0) {
    config.training.global_batch_size =
        config.training.local_batch_size * replica.group_size * data_parallel_ranks(config, ranks);
  }
  config.training.global_batch_size *= replica.sync_steps;
}

FaultTolerantConfig for_this_torchft_group(const FaultTolerantConfig& config, int ranks) {
  if (ranks > 1) {
    fail_usage("a replica group beside torchft's has one process, not {}: start more groups instead", ranks);
  }
  check_rules(RunFeatures(config), "pretrain_torchft", replica_rules());
  const std::pair<bool, const char*> needs_fsdp[] = {
      {config.training.accumulate_unsharded, "training.accumulate_unsharded"},
      {config.parallelism.fsdp_reshard_after_forward != "default", "parallelism.fsdp_reshard_after_forward"}};
  for (const auto& [is_set, key] : needs_fsdp) {
    if (is_set) {
      log_warning("{} has no effect: a replica group of a torchft job has one rank, so it does not use FSDP", key);
    }
  }
  FaultTolerantConfig own = for_this_group(config, ranks);
  own.checkpoint.folder = config.checkpoint.folder;
  return own;
}

}  // namespace rhea
