#include "rhea/config/pretrain_config.h"

#include "rhea/config/rules/rules.h"
#include "rhea/core/error.h"

#include <cmath>

namespace rhea {

void ModelConfig::declare(KeyTable& keys) {
  using enum InChild;
  keys.section("model", "The architecture");
  keys.add(kMustMatch, "name", &name,
           "the model family: llama3, gpt2, qwen3, qwen3_moe, deepseek_v3, or one that your own program defines");
  keys.add(kMustMatch, "flavor", &flavor,
           "the model size. llama3: auto (as the budget allows; also chooses the batch, rates and steps), debugmodel, "
           "debugmodel_2l, debugmodel_gqa, debugmodel_tiny, 134M, 1B, 3B, 7B, 8B, 13B, 40B, "
           "70B, 405B; gpt2: debugmodel, debugmodel_tiny, 124M, 350M, 774M, 1.5B; qwen3: debugmodel, 0.6B, 1.7B, 4B, 8B, 14B, "
           "32B, debugmodel_moe, 30B-A3B; deepseek_v3: debugmodel, debugmodel_tiny, 16B, 671B");
  keys.add(kMustMatch, "config", &config,
           "instead of name and flavor: a Hugging Face config.json, its folder or its model's name on the hub. The run saves its "
           "contents here");
  const Limits size = between(0, 1 << 20);
  keys.add(kMustMatch, "dim", &dim, "hidden size; 0: that of the flavor or config, as for the next five keys", size);
  keys.add(kMustMatch, "n_layers", &n_layers, "number of layers", between(0, 1024));
  keys.add(kMustMatch, "n_heads", &n_heads, "attention heads. Their size follows dim / n_heads, unless the model has its own",
           size);
  keys.add(kMustMatch, "n_kv_heads", &n_kv_heads, "key-value heads; they follow n_heads in a model that has as many of both",
           size);
  keys.add(kMustMatch, "hidden_dim", &hidden_dim,
           "width of the MLP or of an expert; it follows dim, rounded up to a multiple of 32", size);
  keys.add(kFromCheckpoint, "rope_theta", &rope_theta, "the RoPE base", between(0, 1e12));
  keys.add(kMustMatch, "vocab_size", &vocab_size, "vocabulary size; 0: the default for the model size",
           between(0, kMostVocabSize));
  keys.add(kOwn, "depth_init", &depth_init,
           "llama: scale each layer's initial residual weights by its own depth; false: by the number of layers");
  keys.add(kMustMatch, "qk_norm", &qk_norm,
           "llama: QK norm: normalize queries and keys in each head; steadier at high learning rates, a little slower");
  keys.add(kMustMatch, "tie_embeddings", &tie_embeddings,
           "llama: use the embedding matrix as the output head, which saves weights; default: as usual for the model size",
           one_of({"default", "true", "false"}));
}

bool ModelConfig::overrides_shape() const {
  return dim > 0 || n_layers > 0 || n_heads > 0 || n_kv_heads > 0 || hidden_dim > 0 || rope_theta > 0;
}

std::string PretrainConfig::model_name() const {
  const std::string name = model.config.empty() ? model.name + " " + model.flavor : "config.json";
  return model.overrides_shape() ? "resized " + name : name;
}

void PretrainConfig::declare(KeyTable& keys) {
  job.declare(keys);
  model.declare(keys);
  keys.add(InChild::kOwn, "document_mask", &dataset.document_mask,
           "each document in a sequence attends only to itself and has its own positions");
  declare_training(keys, /*with_skip_steps=*/true);
}

void check(const PretrainConfig& config) {
  check_dataset(config.dataset);
  check_plan(config);
  refuse_pairs(config.dataset);
}

void check_plan(const PretrainConfig& config) {
  check_rules(RunFeatures(config), "pre-training");
  check_training(config, /*has_tokenizer=*/false);
  for (const double step : config.dataset.skip_steps) {
    if (step != std::floor(step)) {
      fail_usage("dataset.skip_steps: expected integers, got {}", step);
    }
  }
  const std::int64_t model_vocab = config.model.vocab_size, tokenizer_vocab = config.tokenizer.vocab_size;
  if (model_vocab > 0 && tokenizer_vocab > model_vocab) {
    fail_usage("tokenizer.vocab_size = {} is larger than model.vocab_size = {}: the model needs an embedding for each token",
               tokenizer_vocab, model_vocab);
  }
}

}  // namespace rhea
