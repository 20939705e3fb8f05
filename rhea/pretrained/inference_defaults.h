// How a model is prompted and sampled by default. `rhea chat`, GGUF files and Modelfiles all take their defaults from here.
#pragma once

#include "rhea/chat/chat_template.h"
#include "rhea/chat/prompt_settings.h"
#include "rhea/pretrained/pretrained.h"

#include <ctime>

namespace rhea {

// Returns the model's recommended sampling parameters, with Rhea's default for each that is unset.
GenerationDefaults sampling_defaults(const Pretrained& source);

// Returns the compute dtype for "float32", "bfloat16" or "float16". Any other name means fp32 on a CPU, and on a GPU what "auto"
// means in training.
at::ScalarType inference_dtype(std::string_view name, const Pretrained& source, at::Device device);

// Loads a model in that dtype, whose weights must not change afterwards.
std::unique_ptr<Model> load_for_inference(const Pretrained& source, std::string_view dtype, at::Device device,
                                          std::int64_t context);

// Marks the adapter as constant, so that a GPU need not check whether DoRA's cached norms still hold.
void freeze_adapter(Model& model);

// Returns the date that the chat template saw in fine-tuning, else today. Throws Error for a malformed date.
std::tm prompt_date(const Pretrained& source);

// Returns how the model was prompted in fine-tuning.
PromptSettings prompt_settings_of(const Pretrained& source);

}  // namespace rhea
