// The sections that every training recipe has. Names and defaults are torchtitan's where it has the key.
#pragma once

#include "rhea/config/dataset_config.h"
#include "rhea/config/key_table.h"

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

namespace rhea {

class RunFeatures;
class SavedRuns;
struct LoraConfig;
struct ModelConfig;
struct RunSpec;

inline constexpr double kMostVocabSize = 1 << 30;  // ids are 32-bit integers

struct JobConfig {
  std::string dump_folder = "outputs";
  std::string description;
  std::string device = "auto";
  bool print_config = false;
  Invocation invocation;  // not a key: how the program was started
  std::string recipe = {};
  ValueOrigins origins = {};  // not a key
  bool fail_if_unfinished = true;
  std::shared_ptr<SavedRuns> saved_runs = {};  // not a key, and internal: the run folders that this job has read
  void declare(KeyTable& keys);
};

struct TokenizerConfig {
  std::string path;
  std::int64_t vocab_size = 0;
  void declare(KeyTable& keys);
};

struct TrainingConfig {
  std::int64_t local_batch_size = 8;
  std::int64_t global_batch_size = -1;
  std::int64_t seq_len = 2048;
  std::int64_t steps = 10000;
  std::int64_t max_tokens = 0;
  double max_seconds = 0.0;
  double max_flops = 0.0;
  double target_loss = 0.0;
  double max_norm = 1.0;
  std::string norm_type = "2";
  std::string mixed_precision_param = "bfloat16";
  bool accumulate_unsharded = false;
  bool check_memory = true;
  bool share_prefixes = true;
  bool find_length = false;  // its key is eval.find_length, which only fine-tuning has
  bool merge_microbatches = false;
  std::string dtype = "float32";
  double learned_probability = 0;  // its key is eval.learned_probability
  void declare(KeyTable& keys);
};

struct OptimizerConfig {
  std::string name = "AdamW";
  double lr = 8e-4;
  double beta1 = 0.9;
  double beta2 = 0.95;
  double eps = 1e-8;
  double weight_decay = 0.1;
  std::string decay_parameters = "all";
  double momentum = 0.0;
  double skip_loss_zscore = 0.0;
  double skip_grad_norm_zscore = 0.0;
  double loraplus_lr_ratio = 1.0;
  double embedding_lr_ratio = 1.0;
  double muon_lr_ratio = 1.0;
  double muon_momentum = 0.95;
  std::int64_t muon_ns_steps = 5;
  std::string muon_adjust_lr = "match_rms_adamw";
  std::string muon_dtype = "float32";
  double expert_bias_rate = 1e-3;
  void declare(KeyTable& keys);
  bool is_adamw() const { return name == "AdamW" || name == "AdamW8bit"; }
};

struct LrSchedulerConfig {
  std::int64_t warmup_steps = 200;
  std::int64_t total_steps = 0;
  double decay_ratio = -1.0;
  std::string decay_type = "linear";
  double min_lr_factor = 0.0;
  bool warmup_from_zero = false;
  void declare(KeyTable& keys);
};

struct ParallelismConfig {
  std::int64_t data_parallel_replicate_degree = -1;
  std::int64_t data_parallel_shard_degree = 1;
  std::string fsdp_reshard_after_forward = "default";
  std::int64_t tensor_parallel_degree = 1;
  std::int64_t pipeline_parallel_degree = 1;
  std::string pipeline_parallel_schedule = "1F1B";
  std::int64_t pipeline_parallel_layers_per_stage = 0;
  std::int64_t pipeline_parallel_first_stage_less_layers = 1;
  std::int64_t pipeline_parallel_last_stage_less_layers = 1;
  std::int64_t context_parallel_degree = 1;
  std::int64_t expert_parallel_degree = 1;
  std::string frozen_weights = "auto";
  std::string inference_weights = "auto";
  // The ranks that work on one microbatch together.
  std::int64_t model_parallel_size() const { return tensor_parallel_degree * pipeline_parallel_degree * context_parallel_degree; }
  void declare(KeyTable& keys);
};

struct CommConfig {
  std::int64_t init_timeout_seconds = 300;
  std::int64_t train_timeout_seconds = 100;
  std::string collectives = "auto";
  void declare(KeyTable& keys);
};

struct CheckpointConfig {
  bool enable = true;
  std::string folder = "checkpoint";
  std::int64_t interval = 500;
  std::int64_t keep_latest_k = 10;
  std::int64_t load_step = -1;
  std::string async_mode = "async";
  std::string initial_load_path;
  bool initial_load_model_only = true;
  bool last_save_model_only = false;
  std::vector<std::string> exclude_from_loading;
  double interval_minutes = -1.0;
  void declare(KeyTable& keys);
};

struct ActivationCheckpointConfig {
  std::string mode = "none";
  std::int64_t selective_ac_option = 2;
  void declare(KeyTable& keys);
};

struct MetricsConfig {
  std::int64_t log_freq = 10;
  bool enable_tensorboard = false;
  std::string save_tb_folder = "tb";
  bool disable_color_printing = false;
  std::string progress_bar = "auto";
  bool final_plot = true;
  std::int64_t final_sample_tokens = 0;
  bool enable_wandb = false;
  bool enable_mlflow = false;
  void declare(KeyTable& keys);
};

struct ProfilingConfig {
  bool summary = false;
  bool enable_profiling = false;
  std::string save_traces_folder = "profile_traces";
  std::int64_t profile_freq = 10;
  std::int64_t profiler_warmup = 3;
  std::int64_t profiler_active = 1;
  void declare(KeyTable& keys);
};

struct DebugConfig {
  std::int64_t seed = 42;
  void declare(KeyTable& keys);
};

// When a recipe runs a model outside its training passes. For the memory plan.
struct UnshardedModels {
  enum class Reference : std::uint8_t { kNone, kBeforeTraining, kInEveryStep };
  Reference reference = Reference::kNone;  // the frozen starting model
  bool generates = false;                  // with the trained model, in every step
};

// The configuration of a training recipe: these sections, and the recipe's own (pretrain_config.h, finetune_config.h).
struct TrainConfig {
  JobConfig job;
  TokenizerConfig tokenizer;
  DatasetConfig dataset;
  TrainingConfig training;
  OptimizerConfig optimizer;
  LrSchedulerConfig lr_scheduler;
  ParallelismConfig parallelism;
  CommConfig comm;
  CheckpointConfig checkpoint;
  ActivationCheckpointConfig activation_checkpoint;
  ValidationConfig validation;
  MetricsConfig metrics;
  ProfilingConfig profiling;
  DebugConfig debug;

  virtual ~TrainConfig() = default;
  virtual void declare(KeyTable& keys) = 0;                        // all sections, in the order of the help
  virtual std::unique_ptr<TrainConfig> with_defaults() const = 0;  // the same recipe's, without any setting
  // What a complete run leaves in its folder beside checkpoints; empty: nothing.
  virtual std::string result_name() const { return {}; }
  virtual int copies_of_weights() const { return 0; }  // that the recipe keeps beside the model's and the optimizer's
  virtual std::string model_name() const = 0;          // for people: "llama3 8B"
  // Returns the pretrained model that training starts from, if any.
  virtual std::string base_model() const { return {}; }
  // Returns the bytes of weights that the run writes beside its checkpoints.
  virtual double result_bytes(double /*parameters*/, double /*trained_parameters*/) const { return 0; }
  virtual std::string teacher() const { return {}; }  // the name of the recipe's teacher model, if it has one
  virtual UnshardedModels unsharded_models() const { return {}; }
  virtual bool is_indexed() const { return false; }                    // the recipe's examples are not tokens
  virtual const ModelConfig* architecture() const { return nullptr; }  // null: no keys describe the model's shape
  virtual const LoraConfig* adapter_keys() const { return nullptr; }   // null: the recipe cannot train an adapter
  virtual void add_features(RunFeatures& /*features*/) const {}        // those that the recipe's own sections decide
  // Takes the defaults of [model] from the run whose checkpoint is loaded.
  virtual void inherit_model(const KeyTable& /*keys*/, const RunSpec& /*loaded*/) {}
  // Tells whether the run trains a Module, and so has no tokenizer.
  bool trains_module() const { return is_indexed() && base_model().empty(); }

 protected:
  void declare_training(KeyTable& keys, bool with_skip_steps = false);  // all of these sections but job
};

// Checks that the values fit together. Throws UsageError naming the keys and numbers. has_tokenizer: the model brings one.
void check_training(const TrainConfig& config, bool has_tokenizer);

}  // namespace rhea
