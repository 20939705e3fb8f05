#include "rhea/config/pretrain_config.h"

#include "rhea/config/rules/rules.h"
#include "rhea/core/error.h"

namespace rhea {

void ModelConfig::declare(KeyTable& keys) {
  keys.section("model", "The architecture");
  keys.add("name", &name, "the model family: llama3, gpt2, qwen3_moe, or one that your own program defines");
  keys.add("flavor", &flavor,
           "the model size. llama3: debugmodel, debugmodel_2l, debugmodel_gqa, debugmodel_tiny, 134M, 1B, 3B, 7B, 8B, 13B, 40B, "
           "70B, 405B; gpt2: debugmodel, debugmodel_tiny, 124M, 350M, 774M, 1.5B");
  keys.add("vocab_size", &vocab_size, "vocabulary size; 0: the default for the model size", between(0, kMostVocabSize));
  keys.add("depth_init", &depth_init,
           "llama: scale each layer's initial residual weights by its own depth; false: by the number of layers");
  keys.add("qk_norm", &qk_norm,
           "llama: QK norm: normalize queries and keys in each head; steadier at high learning rates, a little slower");
  keys.add("tie_embeddings", &tie_embeddings,
           "llama: use the embedding matrix as the output head, which saves weights; default: as usual for the model size",
           one_of({"default", "true", "false"}));
}

void PretrainConfig::declare(KeyTable& keys) {
  job.declare(keys);
  model.declare(keys);
  keys.add("document_mask", &dataset.document_mask,
           "each document in a sequence attends only to itself and has its own positions");
  declare_training(keys);
}

void check(const PretrainConfig& config) {
  check_data(config);
  refuse_pairs(config.dataset);
}

void check_data(const PretrainConfig& config) {
  check_dataset(config.dataset);
  check_plan(config);
}

void check_plan(const PretrainConfig& config) {
  check_rules(RunFeatures(config), "pre-training");
  check_training(config, /*has_tokenizer=*/false);
  const std::int64_t model_vocab = config.model.vocab_size, tokenizer_vocab = config.tokenizer.vocab_size;
  if (model_vocab > 0 && tokenizer_vocab > model_vocab) {
    fail_usage("tokenizer.vocab_size = {} is larger than model.vocab_size = {}: the model needs an embedding for each token",
               tokenizer_vocab, model_vocab);
  }
}

}  // namespace rhea
