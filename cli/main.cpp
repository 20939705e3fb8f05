// rhea: the command line. It does not load libtorch, so that help and errors appear at once; what computes is a separate program
// that this one starts.
#include "cli/commands.h"
#include "cli/installation.h"
#include "cli/own_recipe/own_recipe.h"
#include "rhea/config/finetune_recipes.h"
#include "rhea/config/parse.h"
#include "rhea/core/did_you_mean.h"
#include "rhea/core/error.h"

#include <algorithm>
#include <cstdio>
#include <filesystem>
#include <utility>

namespace rhea::cli {
namespace {

const Command* const kCommands[] = {&kPretrain, &kFinetune, &kResume,   &kEval, &kGenerate, &kChat,      &kServe,
                                    &kExport,   &kRun,      &kList,     &kCopy, &kCat,      &kValidate,  &kDoctor,
                                    &kPlot,     &kReport,   &kTokenize, &kData, &kDocs,     &kLighthouse};

// What other programs call these commands.
constexpr std::pair<std::string_view, std::string_view> kOtherNames[] = {
    {"train", "pretrain"}, {"sft", "finetune"},      {"fit", "pretrain"},    {"continue", "resume"}, {"sample", "generate"},
    {"talk", "chat"},      {"complete", "generate"}, {"list", "ls"},         {"copy", "cp"},         {"show", "cat"},
    {"check", "validate"}, {"info", "doctor"},       {"encode", "tokenize"}, {"evaluate", "eval"}};

std::string help() {
  std::string text = "rhea " RHEA_VERSION
                     ": trains large language models\n\n"
                     "usage: rhea COMMAND [arguments]\n\n";
  for (const Command* command : kCommands) {
    text += fmt::format("  {:<10} {}\n", command->name, command->summary);
    if (command == &kFinetune) {
      for (const FinetuneRecipe& recipe : finetune_recipes().subspan(1)) {
        text += fmt::format("  {:<10} {}\n", recipe.name, recipe.summary);
      }
    }
  }
  return text +
         "\n"
         "rhea COMMAND --help explains a command; rhea run pretrain --help lists all settings.\n\n"
         "Train your first model on a folder of text files, generate text with it, and train it further:\n"
         "  rhea pretrain --config llama3/small dataset.path=my_texts/ job.dump_folder=outputs/mine\n"
         "  rhea generate outputs/mine \"Once upon a time\"\n"
         "  rhea resume outputs/mine training.steps=2000\n\n"
         "Chat with a pretrained model:\n"
         "  rhea chat HuggingFaceTB/SmolLM2-135M-Instruct\n\n"
         "Fine-tune it on your chats, and chat with the result:\n"
         "  rhea finetune model.path=HuggingFaceTB/SmolLM2-135M-Instruct dataset.path=chats.jsonl "
         "job.dump_folder=outputs/finetuned\n"
         "  rhea chat outputs/finetuned\n";
}

[[noreturn]] void refuse(const std::string& word) {
  if (word.starts_with("--") || word.find('=') != std::string::npos) {
    fail_usage("expected a command before \"{}\", as in: rhea pretrain {} ... (rhea --help lists the commands)", word, word);
  }
  if (names_config(word)) {
    fail_usage("{} is a configuration; did you mean \"rhea pretrain --config {}\"?", word, word);
  }
  std::vector<std::string> names;
  for (const Command* command : kCommands) {
    names.emplace_back(command->name);
  }
  for (const FinetuneRecipe& recipe : finetune_recipes().subspan(1)) {
    names.emplace_back(recipe.name);
  }
  const auto* other =
      std::find_if(std::begin(kOtherNames), std::end(kOtherNames), [&](const auto& each) { return each.first == word; });
  const auto meant = other != std::end(kOtherNames) ? suggestion(std::vector<std::string>{std::string(other->second)})
                                                    : did_you_mean(word, names);
  fail_usage("there is no command \"{}\"{}", word, meant);
}

int start(const Command& command, Arguments arguments) {
  const bool wants_help = asks_for_help(arguments);
  if (!command.usage.empty() && (wants_help || (arguments.empty() && command.needs_arguments))) {
    print(command.usage);
    return wants_help ? kExitDone : kExitUsage;
  }
  return command.function(arguments);
}

int dispatch(Arguments arguments) {
  if (arguments.size() > 1 && arguments[0] == "help") {  // rhea help run
    arguments = {arguments[1], "--help"};
  }
  if (arguments.empty() || arguments[0] == "--help" || arguments[0] == "-h" || arguments[0] == "help") {
    print(help());
    return arguments.empty() ? kExitUsage : kExitDone;
  }
  if (arguments[0] == "--version" || arguments[0] == "version") {
    return print("rhea " RHEA_VERSION "\n");
  }
  for (const Command* command : kCommands) {
    if (arguments[0] == command->name) {
      return start(*command, Arguments(arguments.begin() + 1, arguments.end()));
    }
  }
  if (find_finetune_recipe(arguments[0]) != nullptr) {
    return run(arguments);
  }
  if (is_recipe_file(arguments[0]) && !names_config(arguments[0]) && std::filesystem::exists(arguments[0])) {
    return run(arguments);  // rhea mine.cpp
  }
  refuse(arguments[0]);
}

}  // namespace
}  // namespace rhea::cli

int main(int argc, char** argv) {
  return rhea::cli::report_errors([&] {
    const int status = rhea::cli::dispatch(rhea::cli::Arguments(argv + 1, argv + argc));
    std::fflush(stdout);
    return status;
  });
}
