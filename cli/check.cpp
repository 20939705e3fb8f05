#include "cli/commands.h"
#include "cli/installation.h"
#include "cli/own_recipe/own_recipe.h"
#include "rhea/core/error.h"

namespace rhea::cli {
namespace {

constexpr std::string_view kCheckUsage =
    "usage: rhea check RECIPE [--steps N] [--config CONFIG] [section.key=value ...]\n\n"
    "Checks that a recipe trains the same model in every layout. It runs a few steps in fp32: alone, through a kill, with\n"
    "gradient accumulation, and on two ranks with DDP and FSDP. It then names the first step and tensor that differ.\n"
    "Takes the arguments of rhea run, and leaves job.dump_folder alone.\n\n"
    "  rhea check mine.cpp --config llama3/small dataset.path=my_texts/\n\n"
    "  --steps N   how many steps to compare (6)\n";

int check_layouts(Arguments& arguments) {
  const std::string steps = take_option(arguments, "--steps", "6");
  parse_integer("--steps", steps, 4, 1000);
  if (!take_option(arguments, "--nproc").empty() || arguments.empty()) {
    fail_usage("rhea check takes a recipe, and chooses the ranks itself; {}", usage_line(kCheckUsage));
  }
  if (is_recipe_file(arguments[0])) {
    program_of_file(arguments[0]);  // shows the compiler's messages
  }
  arguments.insert(arguments.begin(), {steps, (program_folder() / "rhea").string(), "run"});
  exec_program(sibling_program("check"), arguments);
}

}  // namespace

constexpr Command kCheck = {"check", "check that a recipe trains the same model in every layout", kCheckUsage, check_layouts};

}  // namespace rhea::cli
