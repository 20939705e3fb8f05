#include "rhea/pretrained/gguf/export_check.h"

#include "rhea/core/error.h"
#include "rhea/pretrained/gguf/export_prompt.h"
#include "rhea/pretrained/gguf/gguf_model.h"

namespace rhea {

std::optional<std::string> why_not_exportable(const Pretrained& source, const std::string& chat_template) {
  ExportPrompt prompt;
  try {
    prompt = export_prompt(source, chat_template);
    check_gguf_export(source, prompt);
  } catch (const InputError& error) {
    return fmt::format("this model cannot be exported as GGUF, for llama.cpp and Ollama: {}", error.what());
  }
  try {
    export_modelfile(source, prompt, "model.gguf");
  } catch (const InputError& error) {
    return fmt::format("this model can be exported as GGUF, but without a Modelfile for Ollama: {}", error.what());
  }
  return std::nullopt;
}

}  // namespace rhea
