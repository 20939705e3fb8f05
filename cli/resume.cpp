// resume: goes on with a run, given its folder.
#include "cli/commands.h"
#include "cli/installation.h"
#include "cli/own_recipe/own_recipe.h"
#include "rhea/config/finetune_recipes.h"
#include "rhea/config/parse.h"
#include "rhea/config/recipe_name.h"
#include "rhea/config/run_config.h"
#include "rhea/config/spec/recipe_files.h"
#include "rhea/config/spec/run_spec.h"
#include "rhea/core/error.h"
#include "rhea/core/files.h"
#include "rhea/core/log.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <utility>
#include "cli/recipes.h"
#include "rhea/core/shell_word.h"
#include "rhea/core/storage.h"

namespace rhea::cli {
namespace {

namespace fs = std::filesystem;

constexpr std::string_view kResumeUsage =
    "usage: rhea resume RUN [--nproc N] [--recipe FILE] [--verbose] [section.key=value ...]\n\n"
    "Continues a run that was stopped, from its latest checkpoint. RUN is the run's folder (job.dump_folder). You can change\n"
    "the settings of its recipe (rhea run RECIPE --help), for example to train longer:\n\n"
    "  rhea resume outputs training.steps=2000 training.max_seconds=0\n\n"
    "  --recipe FILE  continue with this source or program, although it differs from the run's\n";

void require_run(const fs::path& run) {
  if (!fs::exists(run)) {
    fail_usage("{}: there is no such run{}; {}", run.string(), looked_for(run), usage_line(kResumeUsage));
  }
}

bool holds_checkpoint(const fs::path& folder) {
  return std::ranges::any_of(names_in(folder), [&folder](const std::string& name) {
    return name.starts_with("step-") && fs::exists(folder / name / "index.json");
  });
}

// The run's folder, given that or its config.toml. Refuses one of its checkpoints.
fs::path run_folder(const fs::path& named) {
  fs::path path = named.has_filename() ? named : named.parent_path();  // without the slash at the end
  if (path.filename() == "config.toml") {
    return run_folder(path.has_parent_path() ? path.parent_path() : fs::path("."));
  }
  if (fs::exists(path / "index.json")) {
    const fs::path run = fs::canonical(path).parent_path().parent_path();
    fail_usage("{} is a checkpoint, not a run. To resume from this checkpoint: rhea resume {} checkpoint.load_step={}",
               path.string(), shell_word(fs::proximate(run)), path.filename().string().substr(std::string_view("step-").size()));
  }
  return path;
}

// Returns the recipe and its options from the first line, "# rhea run my_pretrain.cpp --nproc 2", or else job.recipe.
Arguments started_with(const ConfigFile& config) {
  constexpr std::string_view kStart = "rhea run ";
  std::string line = saved_command(config);
  if (!line.starts_with(kStart)) {
    return {recipe_of_config(config.path)};
  }
  Arguments command;
  for (const std::string option : {"--nproc", "--recipe"}) {  // a path may contain spaces
    for (std::size_t at = line.rfind(' ' + option + ' '); at != std::string::npos; at = line.rfind(' ' + option + ' ')) {
      command.insert(command.begin(), {option, line.substr(at + option.size() + 2)});
      line.erase(at);
    }
  }
  command.insert(command.begin(), line.substr(kStart.size()));
  return command;
}

// Returns a copy of the run's recipe that finds its headers.
fs::path compilable_copy(const fs::path& run) {
  RecipeFiles files = read_recipe_files(run);
  if (files.empty()) {
    return run / kRecipeSourceName;
  }
  files.front().text = read_file(run / kRecipeSourceName);  // the user may have edited it
  return unpack_recipe_files(files, run / fmt::format("recipe-{:016x}", hash_recipe_files(files)));
}

// Falls back on the run's copy of a recipe file that is gone.
std::string available_recipe(const std::string& recipe, const fs::path& run) {
  if (!is_recipe_file(recipe) || is_program_file(recipe) || fs::exists(recipe) || !fs::exists(run / kRecipeSourceName)) {
    return recipe;
  }
  const fs::path copy = compilable_copy(run);
  log_warning("the recipe {} is gone: using the run's copy, {}", recipe, copy.string());
  return copy.string();
}

int run_again(Arguments command, const fs::path& folder, const Arguments& arguments) {
  command.insert(command.end(), {"--config", (folder / "config.toml").string(), "job.dump_folder=" + folder.string()});
  command.insert(command.end(), arguments.begin() + 1, arguments.end());  // of an option given twice, the last counts
  return run(command);
}

int resume(Arguments& arguments) {
  std::string named_recipe = take_option(arguments, "--recipe");
  if (arguments.empty()) {
    fail_usage("name the run; {}", usage_line(kResumeUsage));
  }
  require_run(arguments[0]);
  const fs::path folder = run_folder(arguments[0]), file = folder / "config.toml";
  if (!fs::exists(file) && fs::exists(folder / "replica-0")) {
    fail_usage("{} holds a job of replicas. Resume each of them, as in: rhea resume {}", folder.string(),
               shell_word(folder / "replica-0"));
  }
  if (!fs::exists(file)) {
    fail_usage("{}: not a run's folder, because there is no config.toml in it; {}", folder.string(), usage_line(kResumeUsage));
  }
  const RunSpec saved = read_run_spec(file);
  Arguments command = started_with(saved.config);
  if (!named_recipe.empty() && !is_recipe_file(command.front()) && std::ranges::count(command, "--recipe") > 0) {
    take_values(command, "--recipe");  // the file names the architecture of the base, as it did when the run began
    command.insert(command.end(), {"--recipe", std::exchange(named_recipe, "")});
  }
  take_architectures(command);
  setenv(kResumeVariable, fs::absolute(folder).c_str(), 1);
  if (named_recipe.empty()) {
    command.front() = available_recipe(command.front(), folder);
  } else {
    command.front() = is_same_file(named_recipe, folder / kRecipeSourceName) ? compilable_copy(folder).string() : named_recipe;
    setenv(kNamedRecipeVariable, fs::absolute(folder).c_str(), 1);
  }
  if (declared_recipe(saved.config) == "classifier") {  // which keeps its states in the cache, and has no checkpoints
    return run_again(command, folder, arguments);
  }
  CheckpointConfig checkpoint;
  read_saved_config(checkpoint, saved);
  if (!holds_checkpoint(folder / checkpoint.folder)) {
    const bool has_command = command.front() == "pretrain" || find_finetune_recipe(command.front()) != nullptr;
    fail_usage("{}: the run has no checkpoint to resume from; start it again: rhea {}{} --config {}", folder.string(),
               has_command ? "" : "run ", fmt::join(command, " "), shell_word(file));
  }
  command.emplace_back("checkpoint.enable=true");
  return run_again(command, folder, arguments);
}

}  // namespace

constexpr Command kResume = {"resume", "continue a run that was stopped", kResumeUsage, resume};

}  // namespace rhea::cli
