// How a model is prompted and sampled by default. `rhea chat`, GGUF files and Modelfiles all take their defaults from here.
#pragma once

#include "rhea/chat/chat_template.h"
#include "rhea/chat/prompt_settings.h"
#include "rhea/pretrained/pretrained.h"

#include <ctime>

namespace rhea {

// Returns the model's recommended sampling parameters, with Rhea's default for each that is unset.
GenerationDefaults sampling_defaults(const Pretrained& source);

// Returns the date that the chat template saw in fine-tuning, else today. Throws Error for a malformed date.
std::tm prompt_date(const Pretrained& source);

// Returns how the model was prompted in fine-tuning.
PromptSettings prompt_settings_of(const Pretrained& source);

// Returns `chat` with those settings written into its source, so that any Jinja engine applies them.
ChatTemplate with_training_defaults(const ChatTemplate& chat, const Pretrained& source);

}  // namespace rhea
