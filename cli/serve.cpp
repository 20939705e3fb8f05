// rhea serve: turns its leading arguments into serve.models.
#include "cli/commands.h"
#include "rhea/core/error.h"
#include "rhea/core/files.h"
#include "rhea/hub/hub.h"

#include <algorithm>
#include <filesystem>

namespace rhea::cli {
namespace {

constexpr std::string_view kUsage =
    "usage: rhea serve MODEL [MODEL ...] [serve.key=value ...]\n\n"
    "Serves the models over OpenAI's API at http://127.0.0.1:8000/v1, with a chat page at http://127.0.0.1:8000/. MODEL is a\n"
    "run's folder, an adapter, a GGUF file, a Hugging Face folder, or a name on the hub. A fine-tune is served beside its "
    "base.\n\n"
    "  rhea serve outputs/finetuned\n"
    "  rhea serve HuggingFaceTB/SmolLM2-135M-Instruct serve.port=8080\n\n"
    "rhea run serve --help lists all settings.\n";

bool is_setting(const std::string& argument) {
  return argument.starts_with("--") || (argument.find('=') != std::string::npos && !std::filesystem::exists(argument));
}

int serve(Arguments& arguments) {
  const auto settings = std::ranges::find_if(arguments, is_setting);
  std::string list;
  for (const std::string& model : std::span(arguments.begin(), settings)) {
    if (!std::filesystem::exists(model) && !looks_like_hub_name(model)) {
      fail_usage("{}: there is no such model{}; {}", model, looked_for(model), usage_line(kUsage));
    }
    const char quote = model.find('"') == std::string::npos ? '"' : '\'';
    list += fmt::format("{0}{1}{2}{1}", list.empty() ? "" : ",", quote, model);
  }
  Arguments command = {"serve"};
  if (!list.empty()) {
    command.push_back("serve.models=" + list);
  }
  command.insert(command.end(), settings, arguments.end());
  return run(command);
}

}  // namespace

constexpr Command kServe = {"serve", "serve models over OpenAI's API, with a chat page", kUsage, serve};

}  // namespace rhea::cli
