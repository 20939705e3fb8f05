#include "rhea/pretrained/writer.h"

#include "rhea/pretrained/description.h"
#include "rhea/pretrained/finetune_run.h"
#include "rhea/pretrained/inference_defaults.h"
#include "rhea/pretrained/text_prompt.h"

namespace rhea {

std::unique_ptr<Model> load_writer(const WriterConfig& config, const Pretrained& source, at::Device device,
                                   std::int64_t context) {
  return load_for_inference(source, config.dtype, device, context);
}

GenerateOptions generate_options(const WriterConfig& config, const Pretrained& source, const Tokenizer& tokenizer) {
  const auto chosen = [](auto configured, const auto& recommended) { return configured >= 0 ? configured : *recommended; };
  const GenerationDefaults defaults = sampling_defaults(source);
  GenerateOptions options;
  options.sampling = {.temperature = chosen(config.temperature, defaults.temperature),
                      .top_k = chosen(config.top_k, defaults.top_k),
                      .top_p = chosen(config.top_p, defaults.top_p),
                      .seed = static_cast<std::uint64_t>(config.seed)};
  options.sampling.min_p = defaults.min_p;
  options.repetition_penalty = chosen(config.repetition_penalty, defaults.repetition_penalty);
  options.max_new_tokens = config.max_new_tokens;
  options.vocab_size = tokenizer.vocab_size();
  options.end_tokens = source.end_tokens;
  return options;
}

ChatTemplate build_chat_template(const ChatConfig& config, const Pretrained& source, const Description& trained) {
  warn_of_prompt_template(trained.dataset);
  Pretrained prompted = source;
  apply_text_prompts(trained, prompted);
  const ChatTemplate chat = chat_template_of(prompted, config.chat_template, "chat.template");
  read_template_kwargs(config.template_kwargs, "chat.template_kwargs", chat);  // rejects what has no effect
  const PromptSettings asked{.thinking = config.forces_thinking ? kThinkingOn : "",
                             .chat_template_kwargs = config.template_kwargs};
  PromptSettings settings = prompt_settings_of(source);
  if (config.forces_thinking) {
    settings.thinking.clear();
  }
  // The outer defaults take precedence.
  return with_prompt_settings(with_prompt_settings(chat, settings, source.tokenizer), asked, source.tokenizer);
}

}  // namespace rhea
