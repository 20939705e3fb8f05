#include "rhea/finetune/export/result_check.h"

#include "rhea/checkpoint/mapped_pages.h"
#include "rhea/config/finetune_config.h"
#include "rhea/core/log_filter.h"
#include "rhea/distributed/world.h"
#include "rhea/finetune/finetune_parts.h"
#include "rhea/finetune/frozen_model.h"
#include "rhea/models/model.h"
#include "rhea/pretrained/custom_model.h"
#include "rhea/pretrained/pretrained.h"
#include "rhea/pretrained/result_step.h"
#include "rhea/train/checkpointer.h"
#include "rhea/train/checks/plain_architecture.h"
#include "rhea/train/memory/packed_weights.h"
#include "rhea/train/training_state.h"

#include <array>

namespace rhea {
namespace {

std::array<std::filesystem::path, 3> result_folders(const FinetuneConfig& config) {
  const std::filesystem::path run = config.job.dump_folder;
  return {run, run / kAdapterName, run / kModelName};
}

[[noreturn]] void reject_custom_result(const FinetuneConfig& config, const FinetuneParts& parts, const std::string& difference) {
  const std::filesystem::path run = config.job.dump_folder;
  const std::filesystem::path weights = run / (config.checkpoint.enable ? config.checkpoint.folder : "weights");
  if (!config.checkpoint.enable) {
    parts.checkpointer.save_weights(parts.state, weights, {});
  }
  if (parts.world.rank() == 0) {
    write_file_atomically(run / kCustomModelName, difference + "\n");
  }
  parts.world.group().barrier();
  fail(
      "{}/ was not written, because it would not be the trained model: {}. The weights are in {}. To train such a model without "
      "a result, leave out write_results()",
      config.result_name(), difference, weights.string());
}

// The written model maps the base's files again, and the process's memory would count their pages twice.
void unmap_frozen_weights(const Model& model) {
  const PageUnmapper unmap;
  for (const Parameter& parameter : model.parameters()) {
    unmap(parameter.tensor);
  }
}

std::unique_ptr<Model> load_written_model(const std::filesystem::path& folder, const Model& saved) {
  const Pretrained source = open_pretrained(folder.string());
  return folder.filename() == kModelName ? load_unshared_model(source, saved) : load_frozen_model(source, saved);
}

void check_written_folder(const FinetuneConfig& config, const std::string& name, const ModelProbe& probe, const Model& saved) {
  const std::filesystem::path run = config.job.dump_folder;
  const LogFilter said_before(LogFilter::Drops::kAll);
  unmap_frozen_weights(saved);
  const auto written = load_written_model(run / name, saved);
  const std::string difference = probe.difference(*written, /*is_rounded=*/name == kModelName || config.model.qat != "none");
  if (difference.empty()) {
    return;
  }
  const std::string cause = fmt::format("{}/ is not the trained model: their {}", name, difference);
  std::filesystem::remove(run / "adapter.gguf");  // which cannot carry the mark
  std::filesystem::remove(run / kResultName);     // so that a resume writes the results again
  for (const std::filesystem::path& folder : result_folders(config)) {
    if (std::filesystem::is_directory(folder)) {
      write_file_atomically(folder / kCustomModelName, cause + "\n");
    }
  }
  fail("{}. Do not use it. The run's checkpoints are kept", cause);
}

}  // namespace

ModelProbe probe_before_saving(const FinetuneConfig& config, const FinetuneParts& parts) {
  constexpr std::int64_t kTokens = 32;
  Model& model = parts.state.model;
  free_packed_weights(model);  // so few tokens are multiplied by the stored weights, which maps their files again
  if (const std::string difference = difference_from_plain(config, model, parts.layout, parts.world.group());
      !difference.empty()) {
    reject_custom_result(config, parts, difference);
  }
  for (const std::filesystem::path& folder : result_folders(config)) {
    if (parts.world.rank() == 0 && std::filesystem::is_directory(folder)) {
      std::filesystem::remove(folder / kCustomModelName);
    }
  }
  return {model, parts.layout, std::min(kTokens, config.training.seq_len)};
}

void check_written_result(const FinetuneConfig& config, const ModelProbe& probe, const Model& saved) {
  if (!config.adapter.is_none()) {
    check_written_folder(config, kAdapterName, probe, saved);
  }
  if (config.result_name() == kModelName) {
    check_written_folder(config, kModelName, probe, saved);
  }
}

}  // namespace rhea
