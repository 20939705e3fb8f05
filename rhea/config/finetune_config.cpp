#include "rhea/config/finetune_config.h"

#include "rhea/core/error.h"

#include <algorithm>
#include "rhea/config/spec/earlier_runs.h"

namespace rhea {

void BaseModelConfig::declare(KeyTable& keys) {
  using enum InChild;
  keys.section("model", "The model to start from");
  keys.add(
      kOwn, "path", &path,
      "required: a name on the Hugging Face hub, a Hugging Face folder, a GGUF file, or the folder of a run or of an adapter", {},
      Saved::kPathOrName);
  keys.add(kMustMatch, "quantize", &quantize,
           "QLoRA: quantize the frozen linear layers and experts on load; q8_0 halves their memory, and q4_0 takes 28 % at some "
           "cost in quality",
           one_of({"none", "q8_0", "q4_0"}));
  keys.add(kOwn, "qat", &qat,
           "quantization-aware training: compute with the merged weights in the blocks that an export of this type writes, so "
           "that the export equals the evaluated model",
           one_of({"none", "q4_0", "q4_k_m", "q5_k_m", "q6_k", "q8_0"}));
  keys.add(kMustMatch, "add_tokens", &add_tokens,
           "texts that become tokens of their own, as in `'<item>,</item>'`; the model gets and trains embeddings for them");
  keys.add(kOwn, "image_tokens", &image_tokens,
           "most tokens per picture: more show finer detail and take longer. SmolVLM-256M has steps at 64, 320, 640 and 1088. 0: "
           "as in the fine-tune that this run starts from, or else enough for a typical picture to keep a third of each side, "
           "and at least one tile for SmolVLM and 256 for Qwen3.5",
           between(0, 16384));
}

void LoraConfig::declare(KeyTable& keys) {
  using enum InChild;
  keys.section("adapter", "What is trained: a LoRA adapter, or all weights");
  keys.add(kMustMatch, "kind", &kind,
           "lora: a LoRA adapter on frozen weights, with little memory; dora: LoRA that also trains the norm of each weight "
           "row; none: full fine-tuning, with eight times the memory and a lower default optimizer.lr",
           one_of({"lora", "dora", "none"}));
  keys.add(kMustMatch, "rank", &rank, "LoRA rank (r); a larger rank learns more from large datasets, and costs memory",
           between(1, 4096));
  keys.add(kMustMatch, "alpha", &alpha, "LoRA alpha: the adapter's output is multiplied by alpha / rank", greater_than(0));
  keys.add(kOwn, "dropout", &dropout, "dropout probability on LoRA inputs; reduces overfitting",
           {.least = 0, .most = 1, .below_most = true});
  keys.add(kMustMatch, "targets", &targets,
           "layers that get an adapter, such as q_proj,v_proj or wq,wv; empty or all-linear: all linear layers; experts: the "
           "experts of a mixture");
  keys.add(
      kMustMatch, "expert_rank", &expert_rank,
      "LoRA rank of each expert of a mixture; a larger one learns more and costs much memory; 0: rank / top_k if the targets "
      "name the experts, and otherwise no adapters on them",
      between(0, 4096));
  keys.add(kMustMatch, "rank_stabilized", &rank_stabilized, "rsLoRA: scale by alpha / sqrt(rank) instead, for ranks above 64");
  keys.add(kMustMatch, "train_tokens", &train_tokens,
           "tokens whose embedding and head rows are trained too; auto: added and special tokens of the data that are untrained "
           "in the base model; none: no token");
  keys.add(kOwn, "replay", &replay,
           "weight of a KL term toward the base on bundled general chats; a larger one forgets less, and learns more "
           "slowly; 0: none; -1: the usual weight if an assistant learns chats or pairs, and none for tables, labels and text. "
           "The default is 0 if optimizer.lr is given",
           at_least(-1));
}

void ResultConfig::declare(KeyTable& keys) {
  keys.section("result", "Outputs of the run");
  keys.add("merged_model", &merged_model, "also write the model with the adapter merged into it, for programs without adapters");
  keys.add("answers", &answers,
           "at the end, answer this many prompts of the validation set, before and after training; beside scores, a terminal "
           "shows them only if this key or --verbose is given",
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
  dataset.packing = "greedy";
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

SftConfig::SftConfig() {
  dependent_defaults.tunes_lora = true;
  dependent_defaults.finds_length = true;
  dependent_defaults.fits_sequence_length = true;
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
  keys.add("reliable_examples", &eval.reliable_examples,
           "find_length: with fewer held-out examples, noisy scores of short answers neither end the run nor replace its last "
           "weights",
           at_least(0));
  keys.add("learned_probability", &training.learned_probability,
           "find_length: end the run once both the held-out and the trained responses have this mean probability; a larger "
           "one trains longer; 0, a table's default: never",
           between(0, 1));
  keys.set_affects(Affects::kLength, {"find_length", "reliable_examples", "learned_probability"});
  result.declare(keys);
  keys.set_dependent_defaults({.resolve = [this](KeyTable& table) { resolve_settings(*this, table, read_earlier_runs(*this)); },
                               .describe = [this](KeyTable& table) { describe_defaults(*this, table); }});
}

double FinetuneConfig::result_bytes(double parameters, double trained_parameters) const {
  const bool is_full = adapter.is_none();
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

void check(const FinetuneConfig& config) {
  check_dataset(config.dataset);
  check_plan(config);
}

void check_plan(const FinetuneConfig& config) {
  if (config.model.path.empty()) {
    fail_usage("model.path is not set: name the model to start from (model.path=HuggingFaceTB/SmolLM2-135M-Instruct)");
  }
  check_training(config, /*has_tokenizer=*/true);
  config.check_recipe();
  check(config.eval, config);
  check_find_length(config);
  if (config.adapter.replay < 0 && config.adapter.replay != -1) {
    fail_usage("adapter.replay = {}: expected a weight of at least 0, or -1", config.adapter.replay);
  }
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
  if (config.result.dtype != "auto" && config.result_name() != "model") {
    fail_usage("result.dtype applies to model/: add result.merged_model=true. An adapter is always saved in float32");
  }
}

}  // namespace rhea
