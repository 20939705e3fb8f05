#include "rhea/train/run_log.h"
#include "rhea/tokenizers/tokenizer.h"
#include "rhea/train/losses.h"

#include <cmath>

namespace rhea {

RunLog::RunLog(const TrainConfig& config, const World& world, const Model& model, const std::string& tokenizer_path,
               std::optional<std::int64_t> resumed_step)
    : RunLog(config, world, model, *load_tokenizer(tokenizer_path), resumed_step) {}

void RunLog::log(const Progress& progress, const GlobalLosses& losses, const at::Tensor& gradient_norm, double lr) {
  const bool has_targets = !std::isnan(losses.mean);
  log(progress,
      {.loss = losses.mean,
       .max_loss = losses.max,
       .gradient_norm = gradient_norm.item<double>(),
       .valid_labels = has_targets ? 1 : 0},
      lr);
}

void RunLog::finish(Progress progress, const Budget& budget, const std::string& last_checkpoint, bool interrupted) {
  progress.stopped = interrupted;
  finish(progress, budget, last_checkpoint);
}

}  // namespace rhea
