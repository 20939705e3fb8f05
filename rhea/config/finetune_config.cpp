#include "rhea/config/finetune_config.h"

#include "rhea/config/finetune_recipes.h"
#include "rhea/core/error.h"

#include <algorithm>
#include <optional>
#include "rhea/config/run_config.h"
#include "rhea/core/files.h"

namespace rhea {
namespace {

void check_qat(const FinetuneConfig& config) {
  if (config.model.qat == "none") {
    return;
  }
  const ParallelismConfig& parallelism = config.parallelism;
  const std::initializer_list<std::pair<std::string_view, bool>> obstacles = {
      {"adapter.kind=dora", config.adapter.kind == "dora"},
      {"training.dtype=bfloat16", config.training.dtype == "bfloat16"},
      {"adapter.dropout", config.adapter.dropout > 0},
      {"a 16-bit result.dtype", config.result.dtype != "auto" && config.result.dtype != "float32"},
      {"parallelism.data_parallel_shard_degree", parallelism.data_parallel_shard_degree != 1},
      {"tensor, pipeline or context parallelism", parallelism.model_parallel_size() > 1}};
  for (const auto& [setting, is_set] : obstacles) {
    if (is_set) {
      fail_usage("model.qat cannot be used with {}: it quantizes whole, merged fp32 weights. Leave out one of them", setting);
    }
  }
}

}  // namespace

void BaseModelConfig::declare(KeyTable& keys) {
  keys.section("model", "The model to start from");
  keys.add(
      "path", &path,
      "required: a name on the Hugging Face hub, a Hugging Face folder, a GGUF file, or the folder of a run or of an adapter", {},
      Saved::kPathOrName);
  keys.add("quantize", &quantize,
           "QLoRA: quantize the frozen linear layers on load; q8_0 halves their memory, and q4_0 takes 28 % at some cost in "
           "quality",
           one_of({"none", "q8_0", "q4_0"}));
  keys.add("qat", &qat,
           "quantization-aware training: compute with the merged weights in the blocks that an export of this type writes, so "
           "that the export equals the evaluated model",
           one_of({"none", "q4_0", "q4_k_m", "q5_k_m", "q6_k", "q8_0"}));
}

void LoraConfig::declare(KeyTable& keys) {
  keys.section("adapter", "What is trained: a LoRA adapter, or all weights");
  keys.add("kind", &kind,
           "lora: a LoRA adapter on frozen weights, with little memory; dora: LoRA that also trains the norm of each weight "
           "row; none: full fine-tuning, with eight times the memory and a lower default optimizer.lr",
           one_of({"lora", "dora", "none"}));
  keys.add("rank", &rank, "LoRA rank (r); a larger rank learns more from large datasets, and costs memory", between(1, 4096));
  keys.add("alpha", &alpha, "LoRA alpha: the adapter's output is multiplied by alpha / rank", greater_than(0));
  keys.add("dropout", &dropout, "dropout probability on LoRA inputs; reduces overfitting",
           {.least = 0, .most = 1, .below_most = true});
  keys.add("targets", &targets, "layers that get an adapter, such as q_proj,v_proj or wq,wv; empty: all linear layers");
  keys.add("rank_stabilized", &rank_stabilized, "rsLoRA: scale by alpha / sqrt(rank) instead, for ranks above 64");
  keys.add("train_tokens", &train_tokens,
           "tokens whose embedding and head rows are trained too; auto: special tokens of the data that are untrained in the "
           "base model; none: no token");
}

void ResultConfig::declare(KeyTable& keys) {
  keys.section("result", "Outputs of the run");
  keys.add("merged_model", &merged_model, "also write the model with the adapter merged into it, for programs without adapters");
  keys.add("answers", &answers, "at the end, answer this many prompts of the validation set, before and after training",
           at_least(0));
  keys.add("answer_tokens", &answer_tokens, "length of these answers", at_least(1));
  keys.add("dtype", &dtype,
           "dtype of model/; auto: training.dtype after full fine-tuning, and bfloat16 for a "
           "merged adapter",
           one_of({"auto", "float32", "bfloat16", "float16"}));
  keys.set_affects(Affects::kResults);
}

FinetuneConfig::FinetuneConfig() {
  dataset.format = "auto";
  dataset.packing = "best_fit";
  dataset.overlong = "auto";
  dataset.epochs = -1;
  training.local_batch_size = 1;
  training.seq_len = 1024;
  training.mixed_precision_param = "auto";
  optimizer.lr = dependent_defaults.lora_lr;
  optimizer.beta2 = 0.999;
  optimizer.weight_decay = 0;
  lr_scheduler.warmup_steps = 5;
  validation.enable = true;
  validation.share = 0.02;
  validation.split_by = "prompt_hash";
  validation.local_batch_size = 2;
  checkpoint.interval = 100;
  checkpoint.keep_latest_k = 2;
}

void FinetuneConfig::declare(KeyTable& keys) {
  job.declare(keys);
  model.declare(keys);
  adapter.declare(keys);
  declare_training(keys);
  eval.declare(keys);
  keys.add("find_length", &training.find_length,
           "hold the learning rate while the held-out examples improve, then decay it, and keep the best weights; a new LoRA run "
           "of finetune does so unless epochs, steps, a budget, the schedule or eval.keep_best are given");
  keys.set_affects(Affects::kLength, {"find_length"});
  result.declare(keys);
  keys.set_dependent_defaults(
      {.resolve = [this](KeyTable& table) { resolve_defaults(*this, table, resumed_config(job.dump_folder)); },
       .describe = [this](KeyTable& table) { describe_defaults(*this, table); }});
}

double FinetuneConfig::result_bytes(double parameters, double trained_parameters) const {
  const bool is_full = adapter.kind == "none";
  const bool trains_fp32 = training.dtype == "float32";
  const double trained_bytes = (trains_fp32 ? 4 : 2) * trained_parameters;
  double bytes = 0;
  if (!is_full) {
    bytes += 2 * trained_bytes;  // adapter/ and adapter.gguf
  }
  if (result_name() == "model") {
    const bool is_fp32 =
        result.dtype == "float32" || (result.dtype == "auto" && ((is_full && trains_fp32) || model.qat != "none"));
    bytes += parameters * (is_fp32 ? 4 : 2);
  }
  if (eval.keep_best || eval.patience > 0 || training.find_length) {
    bytes += trained_bytes;
  }
  return bytes;
}

std::optional<FinetuneConfig> resumed_config(const std::filesystem::path& folder) {
  FinetuneConfig saved;
  try {
    read_saved_config(saved, folder / "config.toml");
  } catch (const UsageError&) {
    return std::nullopt;  // no fine-tune is there
  }
  return names_in(folder / saved.checkpoint.folder).empty() ? std::nullopt : std::optional(saved);
}

bool configures_finetuning(const std::filesystem::path& config) {
  return finetune_recipe_of(config) != nullptr;
}

void check(const FinetuneConfig& config) {
  check_dataset(config.dataset);
  check_plan(config);
}

void check_dropout_layout(const FinetuneConfig& config) {
  if (config.adapter.dropout > 0 && config.parallelism.model_parallel_size() > 1) {
    fail_usage("adapter.dropout cannot be used with tensor, pipeline or context parallelism: set it to 0");
  }
}

void check_plan(const FinetuneConfig& config) {
  if (config.model.path.empty()) {
    fail_usage("model.path is not set: name the model to start from (model.path=HuggingFaceTB/SmolLM2-135M-Instruct)");
  }
  check_training(config, /*has_tokenizer=*/true);
  config.check_recipe();
  check_dropout_layout(config);
  check_qat(config);
  check(config.eval, config);
  check_find_length(config);
  if (config.metrics.final_sample_tokens > 0) {
    fail_usage("metrics.final_sample_tokens is for pretrain; here, result.answers shows what the model says");
  }
  if (config.tokenizer.vocab_size != 0) {
    fail_usage("tokenizer.vocab_size is for pretrain: a pretrained model keeps its tokenizer");
  }
  const auto& exclude = config.checkpoint.exclude_from_loading;
  if (std::ranges::find(exclude, "tokenizer") != exclude.end()) {
    fail_usage("checkpoint.exclude_from_loading=tokenizer is for pretrain: a pretrained model keeps its tokenizer");
  }
  const LoraConfig& adapter = config.adapter;
  if (adapter.kind == "none" && (adapter.dropout > 0 || !adapter.targets.empty() || adapter.rank_stabilized)) {
    fail_usage("adapter.kind=none trains all weights: leave out adapter.dropout, targets and rank_stabilized");
  }
  if (adapter.kind == "none" && config.model.quantize != "none") {
    fail_usage("model.quantize applies to frozen weights, and adapter.kind=none has none: leave it out");
  }
  if (adapter.kind == "none" && config.optimizer.loraplus_lr_ratio != 1) {
    fail_usage("optimizer.loraplus_lr_ratio = {} needs adapter.kind=lora: leave it out", config.optimizer.loraplus_lr_ratio);
  }
  if (adapter.kind == "none" && config.training.mixed_precision_param == "int16") {
    fail_usage("training.mixed_precision_param=int16 applies to frozen weights, and adapter.kind=none has none: use auto");
  }
  if (adapter.kind != "none" && config.training.dtype != "float32") {
    fail_usage(
        "training.dtype applies to full fine-tuning, and an adapter is always float32: leave it out, or add adapter.kind=none");
  }
  if (config.result.dtype != "auto" && config.result_name() != "model") {
    fail_usage("result.dtype applies to model/: add result.merged_model=true. An adapter is always saved in float32");
  }
  if (adapter.kind == "none" && config.result.merged_model) {
    fail_usage("result.merged_model=true needs adapter.kind=lora: without an adapter the whole model is written anyway");
  }
}

}  // namespace rhea
