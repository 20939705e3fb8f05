// A model that writes, from the configuration of a recipe such as `generate` or `chat`.
#pragma once

#include "rhea/chat/chat_template.h"
#include "rhea/config/generate_config.h"
#include "rhea/inference/generate.h"
#include "rhea/models/model.h"
#include "rhea/pretrained/pretrained.h"
#include "rhea/tokenizers/tokenizer.h"

#include <memory>

namespace rhea {

struct Description;

// The model with its weights and its adapter, on the device, in the precision that the configuration asks for. context: the
// longest text that it will see; 0: all that it can.
std::unique_ptr<Model> load_writer(const WriterConfig& config, const Pretrained& source, at::Device device,
                                   std::int64_t context = 0);

// How it chooses tokens: as configured, else as its authors recommend. It ends where they say.
GenerateOptions generate_options(const WriterConfig& config, const Pretrained& source, const Tokenizer& tokenizer);

// Returns the template that chat.template names, else the model's own, with the prompt settings of its fine-tuning
// unless the config overrides them.
ChatTemplate build_chat_template(const ChatConfig& config, const Pretrained& source, const Description& trained);

}  // namespace rhea
