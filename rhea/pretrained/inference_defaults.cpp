#include "rhea/pretrained/inference_defaults.h"

#include "rhea/core/error.h"
#include "rhea/models/gpu_dtype.h"
#include "rhea/pretrained/adapter.h"
#include "rhea/pretrained/recorded_prompt.h"

namespace rhea {

GenerationDefaults sampling_defaults(const Pretrained& source) {
  GenerationDefaults generation = source.generation;
  generation.temperature = generation.temperature.value_or(0.8);
  generation.top_p = generation.top_p.value_or(0.95);
  generation.top_k = generation.top_k.value_or(0);
  generation.repetition_penalty = generation.repetition_penalty.value_or(1.0);
  return generation;
}

at::ScalarType inference_dtype(std::string_view name, const Pretrained& source, at::Device device) {
  if (name == "bfloat16") {
    return at::kBFloat16;
  }
  if (name == "float16") {
    return at::kHalf;
  }
  return name == "float32" || !device.is_cuda() ? at::kFloat : gpu_dtype(build_model(source)->shape(), device);
}

std::unique_ptr<Model> load_for_inference(const Pretrained& source, std::string_view dtype, at::Device device,
                                          std::int64_t context) {
  auto model = load_model(source, inference_dtype(dtype, source, device), device, context);
  freeze_adapter(*model);
  log_gpu_dtype(device, model->compute_dtype());
  return model;
}

void freeze_adapter(Model& model) {
  if (!model.device().is_cuda()) {
    return;
  }
  for (Parameter& parameter : model.parameters()) {
    parameter.tensor.set_requires_grad(false);
  }
}

std::tm prompt_date(const Pretrained& source) {
  std::tm date{};
  if (source.chat_date.empty()) {
    const std::time_t now = std::time(nullptr);
    localtime_r(&now, &date);
    return date;
  }
  const char* end = strptime(source.chat_date.c_str(), "%Y-%m-%d", &date);
  if (end == nullptr || *end != '\0' || timegm(&date) == -1) {
    fail("{}: the chat date is {:?}; expected a date like 2024-07-26", source.name, source.chat_date);
  }
  return date;
}

PromptSettings prompt_settings_of(const Pretrained& source) {
  if (!source.chat_date.empty()) {
    prompt_date(source);  // names the model if the date is malformed
  }
  PromptSettings settings;
  copy_prompt_settings(source, settings);
  return settings;
}

}  // namespace rhea
