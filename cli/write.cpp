// generate, chat, predict, eval and serve: their leading arguments are models.
#include "cli/commands.h"
#include "rhea/config/generate_config.h"
#include "rhea/config/parse.h"
#include "rhea/config/recipes/predict_config.h"
#include "rhea/core/error.h"
#include "rhea/core/files.h"
#include "rhea/hub/hosted_model.h"
#include "rhea/hub/hub.h"

#include <algorithm>
#include <filesystem>

namespace rhea::cli {
namespace {

// An option, or KEY=VALUE with a key of the recipe; "a = b" may also be a prompt.
template <class Config>
bool is_setting(const std::string& argument) {
  Config config;
  const KeyTable keys = key_table_of(config);
  const std::string name = argument.substr(0, argument.find('='));
  return argument.starts_with("--") || (name != argument && (keys.has_key(name) || !keys.keys_named(name).empty()));
}

void require_model(const std::string& model, std::string_view usage) {
  if (!std::filesystem::exists(model) && !looks_like_hub_name(model)) {
    fail_usage("{}: there is no such model{}; {}", model, looked_for(model), usage_line(usage));
  }
}

constexpr std::string_view kGenerateUsage =
    "usage: rhea generate MODEL [\"PROMPT\"] [generate.key=value ...]\n\n"
    "Continues the prompt. MODEL is the folder of a run or one of its checkpoints, a GGUF file, a Hugging Face folder, or the\n"
    "name of a model on the hub.\n\n"
    "  rhea generate outputs \"Once upon a time\" generate.temperature=0.5\n";

int generate(Arguments& arguments) {
  std::size_t named = 0;  // leading arguments that are MODEL and PROMPT
  while (named < std::min<std::size_t>(arguments.size(), 2) && !is_setting<GenerateConfig>(arguments[named])) {
    ++named;
  }
  if (named > 0) {
    require_model(arguments[0], kGenerateUsage);
  }
  if (named == 2 && arguments.size() > 2 && !is_setting<GenerateConfig>(arguments[2]) &&
      arguments[2].find('=') == std::string::npos) {
    fail_usage("rhea generate: write the prompt in quotes: rhea generate {} \"{} {} ...\"", arguments[0], arguments[1],
               arguments[2]);
  }
  constexpr const char* kKeys[] = {"generate.model=", "generate.prompt="};
  for (std::size_t i = 0; i < named; ++i) {
    arguments[i] = kKeys[i] + arguments[i];
  }
  arguments.insert(arguments.begin(), "generate");
  return run(arguments);
}

constexpr std::string_view kChatUsage =
    "usage: rhea chat MODEL [chat.key=value ...]\n\n"
    "Talks with a model. MODEL is a GGUF file, a Hugging Face folder, the name of a model on the hub, or the folder of a run.\n\n"
    "  rhea chat SmolLM2-135M-Instruct.Q4_1.gguf chat.temperature=0.2\n"
    "  echo \"What is a rhea?\" | rhea chat HuggingFaceTB/SmolLM2-135M-Instruct\n";

int chat(Arguments& arguments) {
  if (!is_setting<ChatConfig>(arguments[0])) {
    require_model(arguments[0], kChatUsage);
    arguments[0].insert(0, "chat.model=");
  }
  arguments.insert(arguments.begin(), "chat");
  return run(arguments);
}

constexpr std::string_view kPredictUsage =
    "usage: rhea predict MODEL dataset.path=FILE --output FILE [section.key=value ...]\n\n"
    "Writes the rows of a file again, with the model's predictions in new columns. MODEL is anything that\n"
    "rhea chat takes, or an OpenAI-compatible ADDRESS#NAME. The input is anything that rhea finetune reads,\n"
    "and the output is .xlsx, .csv, .tsv or .jsonl. The same command resumes after a kill.\n\n"
    "  rhea predict outputs/tickets dataset.path=new.xlsx --output filled.xlsx\n"
    "  rhea predict outputs/mine dataset.path=lines.txt --output parsed.jsonl predict.schema=schema.json\n";

int predict(Arguments& arguments) {
  if (const std::string output = take_option(arguments, "--output"); !output.empty()) {
    arguments.push_back("predict.output=" + output);
  }
  if (!arguments.empty() && !is_setting<PredictConfig>(arguments[0])) {
    if (!is_model_address(arguments[0])) {
      require_model(arguments[0], kPredictUsage);
    }
    arguments[0].insert(0, "predict.model=");
  }
  arguments.insert(arguments.begin(), "predict");
  return run(arguments);
}

// Replaces the arguments that are not settings by KEY=LIST of them. Throws UsageError for one that is not a model.
void name_models(Arguments& arguments, std::string_view key, std::string_view usage) {
  const bool is_verbose = take_flag(arguments, "--verbose");  // a model after it is not its value
  Arguments settings;
  std::string list;
  for (std::size_t i = 0; i < arguments.size(); ++i) {
    const std::string& argument = arguments[i];
    const bool is_value = i > 0 && arguments[i - 1].starts_with("--") && arguments[i - 1].find('=') == std::string::npos;
    if (is_value || argument.starts_with("--") ||
        (argument.find('=') != std::string::npos && !std::filesystem::exists(argument) && !is_model_address(argument))) {
      settings.push_back(argument);
      continue;
    }
    if (key != "eval.models" || !is_model_address(argument)) {
      require_model(argument, usage);
    }
    list += fmt::format("{0}{1}{2}{1}", list.empty() ? "" : ",", argument.find('"') == std::string::npos ? '"' : '\'', argument);
  }
  if (!list.empty()) {
    settings.insert(settings.begin(), fmt::format("{}={}", key, list));
  }
  if (is_verbose) {
    settings.emplace_back("--verbose");
  }
  arguments = std::move(settings);
}

constexpr std::string_view kEvalUsage =
    "usage: rhea eval MODEL [MODEL ...] [--config TASK] [--nproc N] [dataset.path=FILE] [section.key=value ...]\n\n"
    "Scores models on a dataset, with their uncertainty, and compares them with the first. A single fine-tuned model is\n"
    "compared with its base. MODEL is the folder of a run or an adapter, a GGUF file, a Hugging Face folder, a name on the hub,\n"
    "or an OpenAI-compatible ADDRESS#NAME. With eval.judge=MODEL, that model compares free-text responses.\n"
    "FILE is anything that finetune reads, or multiple-choice questions. rhea ls lists the standard tasks.\n"
    "Without FILE, runs are scored on the examples that they held out.\n\n"
    "  rhea eval outputs/mine dataset.path=test.jsonl\n"
    "  rhea eval HuggingFaceTB/SmolLM2-135M-Instruct outputs/mine --config eval/arc_easy eval.max_examples=500\n";

int eval(Arguments& arguments) {
  name_models(arguments, "eval.models", kEvalUsage);
  arguments.insert(arguments.begin(), "eval");
  return run(arguments);
}

constexpr std::string_view kServeUsage =
    "usage: rhea serve MODEL [MODEL ...] [serve.key=value ...]\n\n"
    "Serves the models over OpenAI's API at http://127.0.0.1:8000/v1, with a chat page at http://127.0.0.1:8000/. MODEL is a\n"
    "run's folder, an adapter, a GGUF file, a Hugging Face folder, or a name on the hub. A fine-tune is served beside its "
    "base.\n\n"
    "  rhea serve outputs/finetuned\n"
    "  rhea serve HuggingFaceTB/SmolLM2-135M-Instruct serve.port=8080\n";

int serve(Arguments& arguments) {
  name_models(arguments, "serve.models", kServeUsage);
  arguments.insert(arguments.begin(), "serve");
  return run(arguments);
}

}  // namespace

constexpr Command kGenerate = {"generate", "continue a text with a model", kGenerateUsage, generate};
constexpr Command kChat = {"chat", "chat with a model", kChatUsage, chat};
constexpr Command kPredict = {"predict", "apply a model to a file", kPredictUsage, predict};
constexpr Command kEval = {"eval", "score models on a dataset and compare them", kEvalUsage, eval};
constexpr Command kServe = {"serve", "serve models over OpenAI's API, with a chat page", kServeUsage, serve};

}  // namespace rhea::cli
