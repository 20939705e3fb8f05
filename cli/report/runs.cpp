#include "cli/report/runs.h"

#include "cli/recipes.h"
#include "rhea/config/file_readers.h"
#include "rhea/config/free_text.h"
#include "rhea/config/recipe_name.h"
#include "rhea/core/error.h"
#include "rhea/core/files.h"
#include "rhea/core/log.h"
#include "rhea/core/text.h"
#include "rhea/metrics/own_scores.h"
#include "rhea/metrics/run_files.h"

#include <algorithm>

namespace rhea::cli::report {
namespace {

namespace fs = std::filesystem;

bool holds_run(const fs::path& folder) {
  constexpr std::string_view kFiles[] = {"config.toml", kMetricsFile, "results.json", "eval/results.json"};
  return std::ranges::any_of(kFiles, [&](std::string_view name) { return fs::exists(folder / name); });
}

std::vector<fs::path> run_folders_in(const fs::path& given) {
  if (!fs::is_directory(given)) {
    fail_usage("{}: no such folder{}; expected a run's job.dump_folder or the output folder of rhea eval", given.string(),
               looked_for(given));
  }
  const fs::path folder = fs::canonical(given);
  if (holds_run(folder)) {
    return {folder};
  }
  if (std::vector<fs::path> replicas = replica_folders(folder); !replicas.empty()) {
    return replicas;
  }
  std::string advice;
  for (const std::string& name : names_in(folder)) {
    if (advice.empty() && holds_run(folder / name)) {
      advice = fmt::format("; did you mean {}?", (given / name).string());
    }
  }
  fail_usage("{}: this folder holds no run: it has no config.toml, metrics.jsonl or results.json{}", given.string(), advice);
}

// Returns the shortest ending of the path that no other folder shares.
std::string distinct_name(const fs::path& folder, const std::vector<fs::path>& all) {
  fs::path name = folder.filename();
  const auto is_ambiguous = [&](const fs::path& other) {
    return other != folder && other.string().ends_with("/" + name.string());
  };
  for (fs::path above = folder.parent_path(); above.has_filename() && std::ranges::any_of(all, is_ambiguous);
       above = above.parent_path()) {
    name = above.filename() / name;
  }
  return name.string();
}

RunHistory read_curves(const fs::path& folder) {
  if (!fs::exists(folder / kMetricsFile) || declared_recipe(folder / "config.toml") == "classifier") {
    return {};
  }
  try {
    return read_run_history(folder);
  } catch (const UsageError& error) {  // no step has been logged yet
    log_warning("{}", error.what());
    return {};
  }
}

Run read_run(const fs::path& folder, std::string name) {
  const fs::path own = own_scores_path(folder, "eval/results.json");
  const fs::path evaluation = fs::exists(folder / "results.json") && !fs::exists(own) ? folder : folder / "eval";
  Run run{.name = std::move(name),
          .settings = {},
          .curves = read_curves(folder),
          .score_history = read_score_history(evaluation),
          .evaluation = read_evaluation(fs::exists(own) ? own.parent_path() : evaluation),
          .parent_task = read_evaluation(evaluation / "parent"),
          .outcome = read_outcome(folder / kOutcomeName)};
  run.folder = folder;
  if (fs::exists(folder / "config.toml")) {
    run.settings = read_toml_values(folder / "config.toml");
    run.changes = fs::exists(folder / kRunSpecName) ? read_run_spec(folder / "config.toml").changes : run.changes;
  }
  return run;
}

// Replaces each free text by its number among the key's values, so that a report still shows where runs differ.
void hide_free_text(std::vector<Run>& runs) {
  const std::set<std::string> known = builtin_keys_with_known_words();
  std::map<std::string, std::map<std::string, std::size_t>> numbers;
  const auto hide = [&](const std::string& key, std::string& value) {
    if (known.contains(key) || !holds_any_text(value)) {
      return;
    }
    auto& seen = numbers[key];
    const std::size_t number = seen.try_emplace(value, seen.size() + 1).first->second;
    if (key != "model.path") {
      value = fmt::format("(text {})", number);
    } else if (value.starts_with("\"/")) {  // not a name on the hub
      const fs::path path = fs::path(trimmed(value, "\"/")).filename();
      value = number == 1 ? path.string() : fmt::format("{} ({})", path.string(), number);
    }
  };
  for (Run& run : runs) {
    for (RecordedChange& change : run.changes) {
      hide(change.name, change.old_value);
      hide(change.name, change.value);
    }
    for (auto& [key, value] : run.settings) {
      hide(key, value);
    }
  }
}

}  // namespace

std::vector<fs::path> replica_folders(const fs::path& job) {
  std::vector<fs::path> replicas;
  if (!fs::is_directory(job) || holds_run(job)) {
    return replicas;
  }
  for (const std::string& name : names_in(job)) {
    if (name.starts_with("replica-") && holds_run(job / name)) {
      replicas.push_back(job / name);
    }
  }
  return replicas;
}

std::vector<Run> read_runs(std::span<const fs::path> folders) {
  std::vector<fs::path> all;
  for (const fs::path& given : folders) {
    for (const fs::path& folder : run_folders_in(given)) {
      if (std::ranges::find(all, folder) == all.end()) {
        all.push_back(folder);
      }
    }
  }
  std::vector<Run> runs;
  for (const fs::path& folder : all) {
    runs.push_back(read_run(folder, distinct_name(folder, all)));
  }
  hide_free_text(runs);
  return runs;
}

}  // namespace rhea::cli::report
