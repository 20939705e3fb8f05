#include "cli/commands.h"
#include "cli/installation.h"
#include "cli/operands.h"
#include "cli/recipes.h"
#include "cli/training_config.h"
#include "rhea/core/error.h"
#include "rhea/core/text.h"

#include <cmath>
#include <cstdlib>

namespace rhea::cli {
namespace {

constexpr std::string_view kValidateUsage =
    "usage: rhea validate [RECIPE [MODEL DATA] | CONFIG] [--world N] [--nproc M] [--memory GIB] [section.key=value ...]\n\n"
    "Checks a configuration without training: the settings, the data files, whether the tokenizer fits the model, and whether\n"
    "the run fits in free memory. Prints the number of parameters, and the memory, compute and time that training needs.\n"
    "Fine-tuning data is tokenized and checked in full. Put validate before any training command to check it.\n\n"
    "  rhea validate finetune HuggingFaceTB/SmolLM2-135M-Instruct chats.jsonl\n"
    "  rhea validate llama3/8B --world 8 --memory 80\n\n"
    "--world N     plans for N processes (ranks), and ranks their layouts by memory, traffic and pipeline bubble\n"
    "--nproc M     M of them are on each machine (default: 1; without --world: all, on this machine)\n"
    "--memory GIB  what each of them may use, instead of its share of what is free on this machine\n";

constexpr int kMostPlannedRanks = 1 << 20;

int take_ranks(Arguments& arguments, std::string_view name, const std::string& otherwise) {
  return static_cast<int>(parse_integer(name, take_option(arguments, name, otherwise), 1, kMostPlannedRanks));
}

// "0" without the option.
std::string take_memory(Arguments& arguments) {
  const std::string text = take_option(arguments, "--memory", "0");
  const auto gib = parse_number<double>(text);
  if (!gib || !std::isfinite(*gib) || *gib < 0) {
    fail_usage("--memory: expected a number of GiB, got \"{}\"", text);
  }
  return text;
}

int validate(Arguments& arguments) {
  const char* launched = std::getenv("WORLD_SIZE");
  const int ranks_here = take_ranks(arguments, "--nproc", "1");
  const int ranks = take_ranks(arguments, "--world", launched != nullptr ? launched : std::to_string(ranks_here));
  const std::string memory = take_memory(arguments);
  take_values(arguments, "--restarts");  // a launcher option that does not change the plan
  if (arguments.empty()) {
    fail_usage("rhea validate needs a configuration\n{}", usage_line(kValidateUsage));
  }
  if (ranks_here > ranks) {
    fail_usage("--nproc {}: a machine cannot have more ranks than there are, {}", ranks_here, ranks);
  }
  name_training_operands(arguments);
  reject_bare_hub_datasets(arguments);
  Arguments named = arguments;
  for (const std::string& name : take_values(named, "--config")) {
    if (recipe_of_config(find_config(name)) == "eval") {
      fail_usage("{0} is an evaluation task, not a training run. To try it: rhea eval MODEL --config {0} eval.max_examples=5",
                 name);
    }
  }
  with_training_config({"validate", "check a configuration"}, arguments, [](const TrainConfig&, const KeyTable&) {});
  arguments.insert(arguments.begin(), {std::to_string(ranks), std::to_string(ranks_here), memory});
  exec_program(sibling_program("validate"), arguments);
}

}  // namespace

constexpr Command kValidate = {"validate", "check a configuration and show how much memory and compute it needs", kValidateUsage,
                               validate};

}  // namespace rhea::cli
