// generate, chat, predict, eval and serve: their leading arguments are models.
#include "cli/commands.h"
#include "cli/operands.h"
#include "rhea/config/generate_config.h"
#include "rhea/config/parse.h"
#include "rhea/config/recipes/predict_config.h"
#include "rhea/core/error.h"
#include "rhea/core/files.h"
#include "rhea/data/files/data_formats.h"
#include "rhea/hub/hosted_model.h"
#include "rhea/hub/hub.h"

#include <algorithm>
#include <filesystem>
#include <utility>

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
    fail_usage("{}: there is no such model{}{}; {}", model, looked_for(model), hub_name_advice(model), usage_line(usage));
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
    "usage: rhea predict MODEL FILE [--output FILE] [section.key=value ...]\n\n"
    "Writes the rows of a file again, with the model's predictions in new columns. MODEL is anything that\n"
    "rhea chat takes, or an OpenAI-compatible ADDRESS#NAME. The input is anything that rhea finetune reads,\n"
    "and the output is .xlsx, .csv, .tsv or .jsonl. For new.csv, it is by default new_predictions.csv in the\n"
    "current folder. The same command resumes after a kill.\n\n"
    "  rhea predict outputs/tickets new.xlsx --output filled.xlsx\n"
    "  rhea predict outputs/mine lines.txt --output parsed.jsonl predict.schema=schema.json\n";

// Returns NAME_predictions in the input's format, or as JSON Lines if Rhea does not write that.
std::string default_output(const std::string& input) {
  const std::filesystem::path file = std::filesystem::path(input.substr(0, input.find_last_not_of('/') + 1)).filename();
  const std::string suffix = format_suffix(file);
  const bool is_written = suffix == ".xlsx" || suffix == ".csv" || suffix == ".tsv";
  std::string name = file.stem().string();
  std::erase_if(name, [](char c) { return std::string_view("*?[]").find(c) != std::string_view::npos; });
  const bool has_name = !name.empty() && !name.starts_with('.');
  return fmt::format("{}predictions{}", has_name ? name + "_" : "", is_written ? suffix : ".jsonl");
}

// Turns the FILE after the model into settings.
void name_predicted_file(Arguments& arguments) {
  PredictConfig config;
  if (arguments.size() < 2 || !is_operand(arguments[1], key_table_of(config)) || sets_key(arguments, "dataset.path")) {
    return;
  }
  const std::string input = std::exchange(arguments[1], data_setting({arguments[1]}));
  if (!sets_key(arguments, "predict.output") && !sets_key(arguments, "config")) {
    arguments.push_back("predict.output=" + default_output(input));
  }
}

int predict(Arguments& arguments) {
  if (const std::string output = take_option(arguments, "--output"); !output.empty()) {
    arguments.push_back("predict.output=" + output);
  }
  if (!arguments.empty() && !is_setting<PredictConfig>(arguments[0])) {
    if (!is_model_address(arguments[0])) {
      require_model(arguments[0], kPredictUsage);
    }
    arguments[0].insert(0, "predict.model=");
    name_predicted_file(arguments);
  }
  arguments.insert(arguments.begin(), "predict");
  return run(arguments);
}

// Replaces the arguments that are not settings by KEY=LIST of them. Throws UsageError for one that is not a model.
// In rhea eval, data may follow the first model.
void name_models(Arguments& arguments, std::string_view key, std::string_view usage) {
  const bool is_verbose = take_flag(arguments, "--verbose");  // a model after it is not its value
  Arguments settings;
  Arguments models;
  Arguments data;
  const bool takes_data = key == "eval.models" && !sets_key(arguments, "dataset.path");
  for (std::size_t i = 0; i < arguments.size(); ++i) {
    const std::string& argument = arguments[i];
    const bool is_value = i > 0 && arguments[i - 1].starts_with("--") && arguments[i - 1].find('=') == std::string::npos;
    if (is_value || argument.starts_with("--") ||
        (argument.find('=') != std::string::npos && !std::filesystem::exists(argument) && !is_model_address(argument))) {
      settings.push_back(argument);
      continue;
    }
    if (takes_data && !models.empty() && names_data(argument)) {
      data.push_back(argument);
      continue;
    }
    if (key != "eval.models" || !is_model_address(argument)) {
      require_model(argument, usage);
    }
    models.push_back(argument);
  }
  if (!data.empty()) {
    settings.insert(settings.begin(), data_setting(data));
  }
  if (!models.empty()) {
    settings.insert(settings.begin(), list_setting(key, models));
  }
  if (is_verbose) {
    settings.emplace_back("--verbose");
  }
  arguments = std::move(settings);
}

constexpr std::string_view kEvalUsage =
    "usage: rhea eval MODEL [MODEL ...] [FILE] [--config TASK] [--nproc N] [section.key=value ...]\n\n"
    "Scores models on a dataset, with their uncertainty, and compares them with the first. A single fine-tuned model is\n"
    "compared with its base. MODEL is the folder of a run or an adapter, a GGUF file, a Hugging Face folder, a name on the hub,\n"
    "or an OpenAI-compatible ADDRESS#NAME. With eval.judge=MODEL, that model compares free-text responses.\n"
    "FILE is anything that finetune reads, or multiple-choice questions. rhea ls lists the standard tasks.\n"
    "Without FILE, runs are scored on the examples that they held out.\n\n"
    "  rhea eval outputs/mine test.jsonl\n"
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
