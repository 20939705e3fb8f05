#include "rhea/finetune/export/quantized_export.h"

#include "rhea/checkpoint/spill.h"
#include "rhea/core/error.h"
#include "rhea/core/log.h"
#include "rhea/core/lower_case.h"
#include "rhea/core/shell_word.h"
#include "rhea/eval/scores/task_progress.h"
#include "rhea/finetune/export/calibration_data.h"
#include "rhea/pretrained/quantization/quantize_model.h"
#include "rhea/tokenizers/tokenizer.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <cctype>
#include <map>

namespace rhea {
namespace {

namespace fs = std::filesystem;

bool was_trained_for(const Pretrained& source, GgmlType type) {
  return !source.qat_type.empty() && gguf_file_type(source.qat_type).type == type;
}

bool has_finetuning_run(const Description& trained) {
  return trained.is_finetune() && !trained.run.empty();
}

bool is_requantized(const Model& model, const TensorTypes& types) {
  return std::ranges::any_of(model.linears(), [&types](const Linear& linear) {
    const GgmlType type = types.at(linear.weight->name);
    return linear.weight->blocks.value_or(type) != type;
  });
}

std::optional<ModelInputs> find_calibration_batch(const Model& model, const DescribedModel& original,
                                                  const std::string& data_path) {
  if (data_path.empty() && !has_finetuning_run(original.description)) {
    log_info("weights are rounded to nearest. To lose less, add --calibration FILE with typical chats or text");
    return std::nullopt;
  }
  const auto tokenizer = load_tokenizer(original.source.tokenizer);
  try {
    const Task task = calibration_task(original, *tokenizer, data_path);
    ModelInputs batch = calibration_batch(task, model);
    log_info("calibrating on {} tokens of {}, shared prefixes included", batch.tokens.numel(), task.dataset);
    if (!data_path.empty() && batch.tokens.numel() < model.shape().dim) {
      log_warning("that is too little to calibrate well: use a few thousand tokens");
    }
    return batch;
  } catch (const InputError& error) {
    if (!data_path.empty()) {
      throw;
    }
    fail_usage(
        "the run's data, which calibrates this type, cannot be read: {}. Name it with --calibration FILE, or round without "
        "data by --calibration none",
        error.what());
  }
}

// A file's name does not tell how many of its weights needed another type.
void log_tensor_types(const Model& model, const TensorTypes& types) {
  std::map<GgmlType, double> weights;
  double all = 0;
  double bits = 0;
  for (const Parameter& parameter : model.parameters()) {
    if (const auto type = types.find(parameter.name); type != types.end()) {
      const GgmlBlock block = ggml_block(type->second);
      const auto count = static_cast<double>(parameter.numel());
      weights[type->second] += count;
      all += count;
      bits += 8 * count * static_cast<double>(block.bytes) / static_cast<double>(block.elements);
    }
  }
  std::vector<std::string> shares;
  for (const auto& [type, count] : weights) {
    if (100 * count >= all) {
      shares.push_back(fmt::format("{:.0f} % {}", 100 * count / all, ggml_block(type).name));
    }
  }
  log_info("{:.2f} bits per weight: {}", bits / all, fmt::join(shares, ", "));
}

std::string remedy_for(GgmlType type, Rounding rounding) {
  if (type == GgmlType::kQ8_0) {
    return "Use --type F16";
  }
  if (rounding == Rounding::kNearest) {
    return "Calibrate it (leave out --calibration none, or name a file), or use --type Q8_0";
  }
  const std::string setting = lower_case(std::string(gguf_file_type(type).name));
  return fmt::format("Use --type Q8_0, or train for this type: repeat the fine-tuning command with model.qat={}", setting);
}

void spill_quantized_matrices(Model& model, const fs::path& destination) {
  for (Parameter& parameter : model.parameters()) {
    if (parameter.blocks && !is_file_backed(parameter.tensor)) {
      parameter.tensor = spill_beside(parameter.tensor, destination);
    }
  }
}

}  // namespace

Rounding quantize_for_export(Model& model, const DescribedModel& original, const QuantizedExport& options) {
  const Pretrained& source = original.source;
  const TensorTypes types = exported_tensor_types(model, source, options.type);
  log_tensor_types(model, types);
  const bool names_data = !options.calibration.empty() && options.calibration != "none";
  if (was_trained_for(source, options.type)) {
    if (names_data) {
      fail_usage("--calibration would have no effect: {} was trained for these blocks", source.name);
    }
    return Rounding::kTrained;
  }
  if (!source.qat_type.empty()) {
    log_warning("{} was trained for {}, and is now quantized a second time. Leave out --type", source.name,
                gguf_file_type(source.qat_type).name);
  } else if (source.adapter.empty() && is_requantized(model, types)) {
    log_warning("{} is quantized already, and is now quantized a second time. Export from unquantized weights if you can",
                source.name);
  }
  const bool calibrates = options.type != GgmlType::kQ8_0 && options.calibration != "none";
  if (const auto batch = calibrates ? find_calibration_batch(model, original, options.calibration) : std::nullopt) {
    TaskProgress progress("calibrating");
    calibrate_model(model, types, *batch, [&](double fraction) {
      progress.show(fraction);
      spill_quantized_matrices(model, options.destination);
    });
    return Rounding::kCalibrated;
  }
  return Rounding::kNearest;
}

void check_quantized_export(const DescribedModel& original, const WrittenExport& gguf, GgmlType type, Rounding rounding) {
  const std::string advice =
      fmt::format("To score it: rhea eval {} {} FILE", shell_word(original.source.name), shell_word(gguf.name));
  if (!has_finetuning_run(original.description)) {
    log_info("{} was not scored, because it does not come from a fine-tuning run. {}", gguf.name, advice);
    return;
  }
  const auto [status, reason] = check_export(original, gguf);
  if (status == ExportCheck::Status::kFailed) {
    fail("{} was not written, because it failed its check: {}, which is worse beyond noise. {}. --no-eval accepts that loss",
         gguf.name, reason, remedy_for(type, rounding));
  }
  if (status == ExportCheck::Status::kNotChecked) {
    log_warning("{} was checked only on a probe: {}. {}", gguf.name, reason, advice);
  } else {
    log_info("{} passed its check: on these examples, it is no worse beyond noise", gguf.name);
  }
}

}  // namespace rhea
