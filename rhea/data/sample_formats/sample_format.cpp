#include "rhea/data/sample_formats/sample_format.h"

#include "rhea/chat/chat_renderer.h"
#include "rhea/core/error.h"

namespace rhea {

std::shared_ptr<const SampleFormat> build_sample_format(const FormatOptions& options, const Tokenizer& tokenizer,
                                                        const std::filesystem::path& tokenizer_path) {
  if (options.name == "text") {
    return nullptr;
  }
  if (options.name == "instruct") {
    return build_instruct_format(options);
  }
  if (options.name.starts_with("preference_text")) {
    return build_preference_text_format(options);
  }
  ChatRenderer renderer({options.train_on, options.chat_template, options.chat_date, options.name == "prompt", options.thinking,
                         options.system_prompt, options.chat_template_kwargs, options.tools},
                        tokenizer, tokenizer_path);
  if (options.name == "chat" || options.name == "prompt") {
    return build_chat_format(options, std::move(renderer));
  }
  if (options.name == "preference" || options.name == "preference_v1") {
    return build_preference_format(options, std::move(renderer));
  }
  fail_usage("dataset.format = \"{}\": expected text, instruct, chat, prompt or preference", options.name);
}

}  // namespace rhea
