// The configuration of the pretrain recipe.
#pragma once

#include "rhea/config/train_config.h"

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

namespace rhea {

class Model;
struct PretrainConfig;

struct ModelConfig {
  std::string name = "llama3";
  std::string flavor = "debugmodel";
  std::int64_t vocab_size = 0;
  bool depth_init = true;
  bool qk_norm = false;
  std::string tie_embeddings = "default";
  // Not a key: builds a model of your own, whose name you give in `name` (docs/library.md).
  std::function<std::unique_ptr<Model>(const PretrainConfig&)> custom = {};
  std::string config = {};  // parse_config() replaces a path by the JSON that it holds
  std::int64_t dim = 0;
  std::int64_t n_layers = 0;
  std::int64_t n_heads = 0;
  std::int64_t n_kv_heads = 0;
  std::int64_t hidden_dim = 0;
  double rope_theta = 0;
  bool overrides_shape() const;
  void declare(KeyTable& keys);
};

struct PretrainConfig : TrainConfig {
  ModelConfig model;
  void declare(KeyTable& keys) override;
  std::unique_ptr<TrainConfig> with_defaults() const override { return std::make_unique<PretrainConfig>(); }
  std::string model_name() const override;
  const ModelConfig* architecture() const override { return &model; }
  void inherit_model(const KeyTable& keys, const RunSpec& loaded) override;
};

// Checks that the values fit together. Throws UsageError naming the keys and numbers.
void check(const PretrainConfig& config);
// The same, but dataset.path may be empty: for planning a run.
void check_plan(const PretrainConfig& config);

}  // namespace rhea
