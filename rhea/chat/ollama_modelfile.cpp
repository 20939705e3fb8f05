#include "rhea/chat/ollama_modelfile.h"

#include "rhea/chat/ollama_quoting.h"
#include "rhea/chat/ollama_template.h"
#include "rhea/core/error.h"

#include <string_view>

namespace rhea {
namespace {

// Uses `quote` if the value needs no more, else triple quotes.
std::string modelfile_line(std::string_view command, std::string_view value, std::string_view quote) {
  if (!fits_modelfile_quotes(value)) {
    fail("{} {:?}: a Modelfile cannot hold triple quotes or unprintable characters here", command, value);
  }
  const bool is_simple = value.find_first_of("\"\n") == std::string_view::npos;
  return fmt::format("{0} {1}{2}{1}\n", command, is_simple ? quote : R"(""")", value);
}

std::string weight_lines(const ModelfileOptions& options) {
  return modelfile_line("FROM", options.model, "") +
         (options.adapter.empty() ? "" : modelfile_line("ADAPTER", options.adapter, ""));
}

std::string parameter_lines(const ModelfileOptions& options) {
  std::string text;
  for (const std::string& stop : options.stops) {
    text += stop.empty() ? "" : modelfile_line("PARAMETER stop", stop, "\"");
  }
  const auto add = [&](std::string_view name, std::optional<double> value) {
    text += value ? fmt::format("PARAMETER {} {}\n", name, static_cast<float>(*value)) : "";
  };
  add("temperature", options.temperature);
  add("top_p", options.top_p);
  add("min_p", options.min_p);
  add("presence_penalty", 0);
  add("frequency_penalty", 0);
  add("repeat_penalty", options.repetition_penalty);
  return text + fmt::format("PARAMETER repeat_last_n {}\nPARAMETER top_k {}\n", options.repetition_window, options.top_k);
}

}  // namespace

std::string ollama_modelfile(const ChatTemplate& chat, const ChatInput& input, const ModelfileOptions& options) {
  const OllamaTemplate converted = to_ollama_template(chat, input, options.system, options.adds_bos);
  std::string text = weight_lines(options) + modelfile_line("TEMPLATE", converted.source, "\"");
  if (!options.system.empty()) {
    text += converted.keeps_system_verbatim && fits_modelfile_quotes(options.system)
                ? modelfile_line("SYSTEM", options.system, R"(""")")
                : "# The default system prompt is in TEMPLATE, because a SYSTEM line cannot reproduce it exactly.\n";
  }
  return text + parameter_lines(options);
}

std::string ollama_completion_modelfile(const ModelfileOptions& options) {
  return weight_lines(options) + modelfile_line("TEMPLATE", "{{ .Prompt }}", "\"") + parameter_lines(options);
}

}  // namespace rhea
