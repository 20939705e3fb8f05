// rhea serve: turns its leading arguments into serve.models.
#include "cli/commands.h"

namespace rhea::cli {
namespace {

constexpr std::string_view kServeUsage =
    "usage: rhea serve MODEL [MODEL ...] [serve.key=value ...]\n\n"
    "Serves the models over OpenAI's API at http://127.0.0.1:8000/v1, with a chat page at http://127.0.0.1:8000/. MODEL is a\n"
    "run's folder, an adapter, a GGUF file, a Hugging Face folder, or a name on the hub. A fine-tune is served beside its "
    "base.\n\n"
    "  rhea serve outputs/finetuned\n"
    "  rhea serve HuggingFaceTB/SmolLM2-135M-Instruct serve.port=8080\n\n"
    "rhea run serve --help lists all settings.\n";

int serve(Arguments& arguments) {
  name_models(arguments, "serve.models", kServeUsage);
  arguments.insert(arguments.begin(), "serve");
  return run(arguments);
}

}  // namespace

constexpr Command kServe = {"serve", "serve models over OpenAI's API, with a chat page", kServeUsage, serve};

}  // namespace rhea::cli
