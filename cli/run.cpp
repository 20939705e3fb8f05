#include "cli/run.h"

#include "cli/installation.h"
#include "cli/launcher.h"
#include "cli/operands.h"
#include "cli/own_recipe/own_recipe.h"
#include "rhea/config/file_readers.h"
#include "rhea/config/parse.h"
#include "rhea/core/did_you_mean.h"
#include "rhea/core/error.h"
#include "rhea/core/log.h"
#include "rhea/core/stop_signal.h"
#include "rhea/core/unfinished_status.h"

#include <sys/prctl.h>
#include <sys/wait.h>

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <thread>

namespace rhea::cli {
namespace {

constexpr const char* kRunUsage =
    "usage: rhea run RECIPE [--nproc N] [--restarts N] [--config CONFIG] [section.key=value ...]\n\n"
    "RECIPE is a built-in recipe (rhea ls), a .cpp file of your own, which is built first, or any other\n"
    "program. Without RECIPE, the config's job.recipe names it. rhea run RECIPE --help has its settings.\n\n"
    "  rhea run mine.cpp --config llama3/small dataset.path=my_texts/\n"
    "  rhea run --config mine.toml --nproc 2 training.steps=100\n\n"
    "  --config CONFIG  a .toml or .yaml file, or a name from rhea ls; settings override it\n"
    "  --nproc N        start N processes (ranks) on this machine; not under torchrun, srun or mpirun.\n"
    "                   You see rank 0, or what LOG_RANK in the environment names: a rank, or all\n"
    "  --restarts N     resume the job at most N times when it fails or is killed\n"
    "  --verbose        show every line of a training run's log on the terminal\n";

constexpr int kMostRanks = 4096, kMostRestarts = 1 << 20;

// Replaces the names behind --config by paths: a wrong name is refused before a recipe is built, and programs that are not Rhea's
// get a path. They may use --config for something else: what is not a configuration stays as it is.
void resolve_configs(Arguments& arguments, bool for_recipe) {
  const auto resolved = [for_recipe](const std::string& name) {
    return for_recipe ? find_config(name).string() : config_named(name).value_or(name).string();
  };
  for (std::size_t i = 0; i < arguments.size(); ++i) {
    if (arguments[i] == "--config" && i + 1 < arguments.size()) {
      arguments[i + 1] = resolved(arguments[i + 1]);
      ++i;
    } else if (arguments[i].starts_with("--config=")) {
      arguments[i] = "--config=" + resolved(arguments[i].substr(9));
    }
  }
}

// For `rhea pretrain llama3/small`, or just small.
void refuse_config_without_option(const Arguments& arguments) {
  if (arguments.empty() || arguments[0].starts_with('-') || arguments[0].find_first_of("=.") != std::string::npos) {
    return;
  }
  std::vector<std::string> names;
  for (const auto& [name, path] : all_configs()) {
    if (name == arguments[0] || name.ends_with("/" + arguments[0])) {
      names.push_back("--config " + name);
    }
  }
  if (!names.empty()) {
    fail_usage("command line: \"{}\" is not a setting{}", arguments[0], suggestion(names));
  }
}

int shown_rank() {
  const char* text = std::getenv("LOG_RANK");
  const std::string rank = text == nullptr || *text == '\0' ? "0" : text;
  return rank == "all" ? -1 : static_cast<int>(parse_integer("environment: LOG_RANK", rank, 0, kMostRanks));
}

std::filesystem::path program_of(const std::string& recipe) {
  if (names_config(recipe)) {
    fail_usage("{0} is a configuration, not a recipe; write --config {0}", recipe);
  }
  if (is_recipe_file(recipe)) {
    return program_of_file(recipe);
  }
  std::vector<std::string> names;
  for (const Recipe& builtin : builtin_recipes()) {
    names.push_back(builtin.program.name);
  }
  fail_usage("there is no recipe \"{}\"{} (to run a file of your own, give its path: ./{})", recipe, did_you_mean(recipe, names),
             std::filesystem::exists(recipe) ? recipe : recipe + ".cpp");
}

// Tells the recipe how it was started, which its run records for `rhea resume`.
void export_command(std::string recipe, int ranks) {
  unsetenv("RHEA_RECIPE_SOURCE");
  if (is_recipe_file(recipe)) {
    recipe = absolute_recipe_path(recipe).string();
    if (!is_program_file(recipe)) {
      setenv("RHEA_RECIPE_SOURCE", recipe.c_str(), 1);
    }
  }
  const std::string option = ranks > 1 ? fmt::format(" --nproc {}", ranks) : "";
  setenv("RHEA_COMMAND", fmt::format("rhea run {}{}{}", recipe, architecture_options(), option).c_str(), 1);
}

// Not if somebody stopped it, or typed something wrong.
bool can_go_on(int status) {
  return status != kExitDone && status != kExitUnfinished && status != kExitUsage && stop_requests().count == 0;
}

// Processes that a job has left behind, such as those that still have a killed rank's memory (rhea/ft/replicas/memory_holder.h).
void wait_for_leftovers() {
  constexpr std::chrono::seconds kLongest{60};
  for (const auto end = std::chrono::steady_clock::now() + kLongest; std::chrono::steady_clock::now() < end;) {
    const pid_t process = waitpid(-1, nullptr, WNOHANG);
    if (process < 0) {
      return;  // there are none
    }
    if (process == 0) {
      std::this_thread::sleep_for(std::chrono::milliseconds(5));
    }
  }
}

// A job that fails at once each time is started more and more rarely.
int launch_again(const LaunchOptions& options, int restarts) {
  using std::chrono::steady_clock;
  constexpr std::chrono::seconds kSoon{60}, kLongestPause{300};
  std::chrono::seconds pause{0};
  prctl(PR_SET_CHILD_SUBREAPER, 1);  // for wait_for_leftovers()
  for (int restart = 1;; ++restart) {
    const auto begin = steady_clock::now();
    const int status = launch(options);
    if (restart > restarts || !can_go_on(status)) {
      return status;
    }
    wait_for_leftovers();
    pause = steady_clock::now() - begin > kSoon ? std::chrono::seconds(0)
                                                : std::min(kLongestPause, 2 * pause + std::chrono::seconds(1));
    log_warning("starting the job again in {} s (restart {} of {})", pause.count(), restart, restarts);
    for (const auto end = steady_clock::now() + pause; steady_clock::now() < end && stop_requests().count == 0;) {
      std::this_thread::sleep_for(std::chrono::milliseconds(50));
    }
    if (stop_requests().count > 0) {
      return status;
    }
  }
}

bool configures_fault_tolerance(const std::string& argument) {
  return argument.starts_with("fault_tolerance.") || argument.starts_with("--fault_tolerance.");
}

// Without RECIPE, the config names it. As in torchtitan, a fault_tolerance setting makes any config of pretrain or of a
// fine-tuning recipe a replica.
void infer_recipe(Arguments& arguments) {
  const bool is_setting = arguments[0].find('=') != std::string::npos && !std::filesystem::exists(arguments[0]);
  if (!arguments[0].starts_with('-') && !is_setting) {
    return;
  }
  Arguments rest = arguments;
  const std::string config = take_option(rest, "--config", "");
  if (config.empty()) {
    return;
  }
  std::string recipe = recipe_of_config(find_config(config));
  if (find_recipe(recipe + "_fault_tolerant") != nullptr && std::ranges::any_of(arguments, configures_fault_tolerance)) {
    recipe += "_fault_tolerant";
  }
  arguments.insert(arguments.begin(), recipe);
}

bool asks_for_fault_tolerance(Arguments arguments) {
  const auto has_section = [](const std::string& config) {
    return read_config_names(load_config_file(config)).contains("fault_tolerance");
  };
  try {
    return std::ranges::any_of(arguments, configures_fault_tolerance) ||
           std::ranges::any_of(take_values(arguments, "--config"), has_section);
  } catch (const UsageError&) {
    return false;  // the recipe's own check has said what is wrong with the file
  }
}

void check_settings(const Recipe& recipe, const Arguments& arguments) {
  try {
    recipe.check(arguments);
  } catch (const UsageError& error) {
    const std::string variant = recipe.program.name + "_fault_tolerant";
    if (find_recipe(variant) == nullptr || !asks_for_fault_tolerance(arguments)) {
      throw;
    }
    fail_usage("{}\nThe fault-tolerant form of this recipe is: rhea run {} (docs/fault_tolerance.md)", error.what(), variant);
  }
}

int pretrain(Arguments& arguments) {
  arguments.insert(arguments.begin(), "pretrain");
  return run(arguments);
}

int finetune(Arguments& arguments) {
  arguments.insert(arguments.begin(), "finetune");
  return run(arguments);
}

}  // namespace

LaunchCounts take_launch_counts(Arguments& arguments) {
  return {.ranks = static_cast<int>(parse_integer("--nproc", take_option(arguments, "--nproc", "1"), 1, kMostRanks)),
          .restarts = static_cast<int>(parse_integer("--restarts", take_option(arguments, "--restarts", "0"), 0, kMostRestarts))};
}

void prepare_settings(const Recipe& recipe, Arguments& arguments) {
  resolve_configs(arguments, /*for_recipe=*/true);
  refuse_config_without_option(arguments);
  name_model_and_data(recipe.program.name, arguments);
  check_settings(recipe, arguments);
  reject_bare_hub_datasets(arguments);
}

int run(Arguments& arguments) {
  const auto [ranks, restarts] = take_launch_counts(arguments);
  if (arguments.empty() || asks_for_help(std::span(arguments).first(1))) {
    print(kRunUsage);
    return arguments.empty() ? kExitUsage : kExitDone;
  }
  infer_recipe(arguments);
  const std::string recipe = arguments[0];
  arguments.erase(arguments.begin());
  const Recipe* builtin = find_recipe(recipe);
  const bool wants_help = asks_for_help(arguments);
  if (builtin != nullptr && wants_help) {
    return print(builtin->help(arguments));
  }
  if (builtin != nullptr) {
    prepare_settings(*builtin, arguments);
  } else if (!wants_help) {
    resolve_configs(arguments, !is_program_file(recipe));
  }
  const std::filesystem::path program = builtin != nullptr ? sibling_program(recipe) : program_of(recipe);
  // OpenMP's default is to spin for milliseconds, which takes the cores from other busy processes. In training, threads spin
  // about as long as waking them would take. A generated token has hundreds of short parallel regions, so there they spin longer.
  if (std::getenv("OMP_WAIT_POLICY") == nullptr) {
    setenv("GOMP_SPINCOUNT", builtin == nullptr || builtin->trains ? "2000" : "10000", /*overwrite=*/0);
  }
  const bool takes_stop_signals = builtin != nullptr && builtin->trains;
  export_command(recipe, ranks);
  if (ranks == 1 && restarts == 0) {
    if (takes_stop_signals) {
      hold_stop_signals();
    }
    exec_program(program, arguments);
  }
  if (std::getenv("WORLD_SIZE") != nullptr) {
    const std::string_view option = ranks > 1 ? "--nproc" : "--restarts";
    fail_usage("{}: another launcher already started this process (WORLD_SIZE is set); leave out {}", option, option);
  }
  return launch_again({.program = program,
                       .arguments = arguments,
                       .ranks = ranks,
                       .shown_rank = shown_rank(),
                       .program_takes_stop_signals = takes_stop_signals},
                      restarts);
}

// Their recipes answer --help themselves.
constexpr Command kRun = {"run", "run a recipe (a training program): a built-in one, or a .cpp file of your own", "", run};
constexpr Command kFinetune = {"finetune", "fine-tune a pretrained model (LoRA or full)", "", finetune};
constexpr Command kPretrain = {"pretrain", "train a language model, or continue training one", "", pretrain};

}  // namespace rhea::cli
