// The keys and defaults of flow.cpp.
#pragma once

#include "flux.h"

#include <rhea/config/recipes/indexed_config.h>

namespace flow {

struct FlowConfig : rhea::IndexedConfig {
  std::string data = "/usr/share/datasets/fashion-mnist";
  FluxShape flux;
  std::int64_t samples_per_class = 20;
  double guidance = 3;

  FlowConfig() {
    job.dump_folder = "outputs/flow";
    training.local_batch_size = 32;
    training.steps = 3000;
    optimizer.lr = 3e-3;
    optimizer.weight_decay = 0;
    lr_scheduler.warmup_steps = 20;
    lr_scheduler.decay_ratio = 0.5;
    validation.enable = true;
    validation.share = 0.005;
    validation.freq = 250;
    validation.local_batch_size = 32;
  }

  void declare(rhea::KeyTable& keys) override {
    IndexedConfig::declare(keys);
    keys.section("flow", "The images, the model and its samples");
    keys.add("data", &data, "the folder with Fashion-MNIST's train-images-idx3-ubyte.gz and train-labels-idx1-ubyte.gz", {},
             rhea::Saved::kAbsolutePath);
    keys.add("heads", &flux.heads, "attention heads of 32 channels each; more make the model wider", rhea::between(1, 64));
    keys.add("double_blocks", &flux.double_blocks, "blocks with their own weights for the caption", rhea::between(0, 64));
    keys.add("single_blocks", &flux.single_blocks, "blocks that treat the caption like a patch", rhea::between(0, 64));
    keys.add("samples_per_class", &samples_per_class, "the width of samples.png, in images; 0: no picture",
             rhea::between(0, 500));
    keys.add("guidance", &guidance, "classifier-free guidance; larger gives more typical and less varied samples; 1: none",
             rhea::at_least(0));
    keys.set_affects(rhea::Affects::kNothing, {"data", "samples_per_class", "guidance"});  // the images count by their content
  }

  [[nodiscard]] std::unique_ptr<TrainConfig> with_defaults() const override { return std::make_unique<FlowConfig>(); }
  [[nodiscard]] std::string model_name() const override { return "Flux"; }
};

}  // namespace flow
