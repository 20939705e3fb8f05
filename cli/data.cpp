#include "cli/commands.h"
#include "cli/installation.h"
#include "cli/operands.h"
#include "cli/training_config.h"
#include "rhea/core/did_you_mean.h"
#include "rhea/core/error.h"

#include <algorithm>

namespace rhea::cli {
namespace {

constexpr std::string_view kDataUsage =
    "usage: rhea data inspect [RECIPE [MODEL DATA] | CONFIG] [--rows N] [--tokens N] [section.key=value ...]\n"
    "       rhea data inspect RUN --step N [--tokens N]\n\n"
    "Shows a dataset as the model will see it: the number of documents and tokens, their lengths, the padding, and the first\n"
    "sequences. Text that the model reads but does not learn to write is grey (or between \u2039 and \u203A without colours).\n"
    "The tokenized data is cached, so later runs start sooner.\n"
    "Takes the arguments of any training recipe.\n\n"
    "  rhea data inspect finetune HuggingFaceTB/SmolLM2-135M-Instruct chats.jsonl\n\n"
    "  --rows N     how many sequences to show; with dataset.format=preference, how many pairs (2)\n"
    "  --tokens N   show at most this many tokens of each sequence (512)\n"
    "  --step N     show all sequences that a run has had in this step, with the numbers of their documents\n";

int data(Arguments& arguments) {
  if (arguments[0] != "inspect") {
    fail_usage("rhea data: there is no command \"{}\"{}\n{}", arguments[0],
               did_you_mean(arguments[0], std::vector<std::string>{"inspect"}), usage_line(kDataUsage));
  }
  arguments.erase(arguments.begin());
  const std::string rows = take_option(arguments, "--rows", "2"), tokens = take_option(arguments, "--tokens", "512");
  parse_integer("--rows", rows, 0, 1'000'000);
  parse_integer("--tokens", tokens, 1, 1'000'000'000);
  if (const std::string step = take_option(arguments, "--step"); !step.empty()) {
    parse_integer("--step", step, 1, std::int64_t{1} << 40);
    if (arguments.size() != 1 || !std::filesystem::is_directory(arguments[0])) {
      fail_usage("--step takes the folder of a run, and no settings: rhea data inspect RUN --step {}", step);
    }
    exec_program(sibling_program("inspect"), {"--step", tokens, step, arguments[0]});
  }
  take_values(arguments, "--nproc");  // launcher options do not change the data
  take_values(arguments, "--restarts");
  Arguments options = arguments;
  std::erase_if(options, [](const std::string& argument) { return argument.find('.') != std::string::npos; });  // settings
  refuse_unknown_options(options, std::vector<std::string>{"--rows", "--tokens", "--config"}, kDataUsage);
  if (arguments.empty()) {
    fail_usage("rhea data inspect needs a configuration, or model.path and dataset.path\n{}", usage_line(kDataUsage));
  }
  name_training_operands(arguments);
  reject_bare_hub_datasets(arguments);
  with_training_config({"inspect", "show a dataset as the model will see it"}, arguments,
                       [](const TrainConfig& config, const KeyTable&) { check_dataset(config.dataset); });
  arguments.insert(arguments.begin(), {rows, tokens});
  exec_program(sibling_program("inspect"), arguments);
}

}  // namespace

constexpr Command kData = {"data", "show a dataset as the model will see it", kDataUsage, data};

}  // namespace rhea::cli
