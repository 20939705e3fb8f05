#include "rhea/train/run/disk_space.h"

#include "rhea/checkpoint/step_folders.h"
#include "rhea/config/train_config.h"
#include "rhea/core/error.h"
#include "rhea/core/process/outcome.h"
#include "rhea/data/loader/data_loader.h"
#include "rhea/distributed/world.h"
#include "rhea/models/model.h"
#include "rhea/parallel/layout.h"
#include "rhea/train/progress.h"
#include "rhea/train/training_state.h"

#include <algorithm>
#include <limits>

namespace rhea {
namespace {

constexpr double kBytesPerMib = 1 << 20;
constexpr double kBytesPerGib = 1 << 30;
constexpr double kSmallFileBytes = 128 << 10;  // per folder: indexes, headers, logs and partly used blocks

double text_bytes(const Snapshot& text) {
  std::size_t bytes = text.config_toml.size();
  for (const auto& [name, contents] : text.files) {
    bytes += contents.size();
  }
  return static_cast<double>(bytes) + kSmallFileBytes;
}

double tensor_bytes(const TrainingState& state, const Layout& layout, const World& world) {
  const double own = layout.is_first_copy ? static_cast<double>(bytes_of(gather(state))) : 0;
  return layout.is_sharded() ? all_reduce(world.group(), own, ReduceOp::kSum) : own;
}

// Returns how many checkpoints the folder will gain. One is written before the oldest is removed, but a full disk removes old
// ones first.
std::int64_t new_checkpoints(const TrainConfig& config, const TrainingState& state, std::int64_t existing) {
  if (!config.checkpoint.enable) {
    return 0;
  }
  std::int64_t steps = state.loader.steps_left().value_or(std::numeric_limits<std::int32_t>::max());
  if (config.training.steps > 0) {
    steps = std::min(steps, std::max<std::int64_t>(0, config.training.steps - state.progress.step));
  }
  const std::int64_t saves = (steps + config.checkpoint.interval - 1) / config.checkpoint.interval;
  const std::int64_t kept = config.checkpoint.keep_latest_k;
  const bool is_open_ended = config.training.max_seconds > 0 || config.training.max_tokens > 0 || config.training.max_flops > 0;
  if (kept == 0 && !is_open_ended) {
    return saves;
  }
  const std::int64_t most_saves = config.checkpoint.interval_minutes > 0 ? steps : saves;
  return std::clamp<std::int64_t>(std::max<std::int64_t>(kept, 2) - existing, 0, most_saves);
}

double bytes_of_results(const TrainConfig& config, const Model& model, double text) {
  double trained = 0;
  for (const Parameter& parameter : model.parameters()) {
    trained += parameter.is_trained() ? static_cast<double>(parameter.numel()) : 0;
  }
  const double weights = config.result_bytes(static_cast<double>(model.num_parameters()), trained);
  return weights > 0 ? weights + 2 * text : text;  // the run folder and the result each hold the tokenizer
}

}  // namespace

void check_disk_space(const TrainConfig& config, const TrainingState& state, const Layout& layout, const World& world,
                      const Snapshot& text) {
  const double tensors = tensor_bytes(state, layout, world);
  const std::filesystem::path folder =
      (std::filesystem::path(config.job.dump_folder) / config.checkpoint.folder).lexically_normal();
  std::error_code error;
  const auto free = static_cast<double>(std::filesystem::space(config.job.dump_folder, error).available);
  if (world.rank() != 0 || error) {
    return;
  }
  const std::int64_t checkpoints = new_checkpoints(config, state, std::ssize(list_steps(folder)));
  if (checkpoints > 0 && free < tensors && list_steps(folder).size() < 2) {
    fail_usage(
        "{}: a checkpoint takes {:.2f} GiB, but only {:.2f} GiB are free. Free some space, choose another job.dump_folder, or "
        "train without saving the model (checkpoint.enable=false)",
        folder.string(), tensors / kBytesPerGib, free / kBytesPerGib);
  }
  const double needed =
      static_cast<double>(checkpoints) * (tensors + text_bytes(text)) + bytes_of_results(config, state.model, text_bytes(text));
  if (free < needed) {
    warn_about(
        "storage",
        "the run may not fit on the disk: its checkpoints and results take about {:.1f} MiB more, and {} has {:.1f} MiB free. "
        "Free some space, lower checkpoint.keep_latest_k, or choose another job.dump_folder",
        needed / kBytesPerMib, config.job.dump_folder, free / kBytesPerMib);
  }
}

}  // namespace rhea
