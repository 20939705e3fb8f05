#include "cli/report/seeds.h"

#include "cli/report/html.h"
#include "rhea/config/run_config.h"
#include "rhea/config/train_config.h"
#include "rhea/core/json_view.h"
#include "rhea/core/printable.h"
#include "rhea/metrics/significance.h"
#include "rhea/metrics/validation_history.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <cmath>
#include <numbers>
#include <numeric>
#include <set>

namespace rhea::cli::report {
namespace {

constexpr const char* kHistory = "history";           // a key of SeededRun::settings
constexpr const char* kDataVersion = "data version";  // likewise
constexpr int kMostGenerations = 64;

struct SeededRun {
  const Run* run = nullptr;
  RunSpec spec = {};
  SavedSettings settings = {};  // beside the seed
  ValidationPoint last = {};    // of the weights that the run ships
  std::string seeds = {};       // of the run and those that it started from
};
using SeededRuns = std::vector<SeededRun>;

SavedSettings own_settings(const RunSpec& spec) {
  SavedSettings settings = settings_beside_seed(spec);
  if (spec.setting("checkpoint.initial_load_path") != R"("")") {
    settings.erase("tokenizer.path");
  }
  settings.erase("checkpoint.initial_load_path");
  return settings;
}

// Adds the run's stages, and those of the runs that it started from, to what a group shares.
void add_history(SeededRun& one, const RunSpec& spec, int generations) {
  one.seeds += spec.setting("debug.seed") + " ";
  std::string& history = one.settings[kHistory];
  for (const RecordedChange& change : spec.changes) {
    history += fmt::format("{} {} {}\n", change.step, change.name, change.old_value);
  }
  CheckpointConfig checkpoint;
  read_saved_config(checkpoint, spec);
  const std::filesystem::path parent = checkpoint.initial_load_path;
  if (parent.empty() || generations == 0 || !std::filesystem::exists(parent / "config.toml")) {
    history += parent.string();
    return;
  }
  const RunSpec earlier = read_run_spec(parent / "config.toml");
  const bool is_checkpoint = std::filesystem::exists(parent / "index.json");
  history += fmt::format("{} {}\n", own_settings(earlier), is_checkpoint ? parent.filename().string() : "");
  add_history(one, earlier, generations - 1);
}

// Returns the hash of the run's tokens, under what decides the vocabulary, which a budget in seconds may change.
SavedSettings facts_of_data(const SeededRun& one) {
  const RunSpec& spec = one.spec;
  CheckpointConfig checkpoint;
  read_saved_config(checkpoint, spec);
  const std::int64_t step = read_validations(one.run->folder).back().step;
  const std::filesystem::path identity = one.run->folder / checkpoint.folder / fmt::format("step-{}", step) / "identity.json";
  if (!std::filesystem::exists(identity)) {
    return {};
  }
  const std::string vocabulary =
      spec.setting("model.vocab_size") + spec.setting("tokenizer.path") + spec.setting("checkpoint.initial_load_path");
  return {{vocabulary, std::string(JsonFile(identity).top().string("identity.data", ""))}};
}

bool are_compatible_facts(const SavedSettings& a, const SavedSettings& b) {
  return std::ranges::all_of(a, [&b](const auto& fact) { return !b.contains(fact.first) || b.at(fact.first) == fact.second; });
}

// Where runs that name the same data have read different contents, sets kDataVersion to the first run with each.
void mark_data_versions(SeededRuns& runs) {
  struct Version {
    SavedSettings facts;
    std::vector<SeededRun*> members;
  };
  std::map<SavedSettings, std::vector<Version>> by_settings;
  for (SeededRun& one : runs) {
    SavedSettings settings = one.settings;
    std::erase_if(settings, [](const auto& entry) {
      return entry.first.starts_with("optimizer.") || entry.first.starts_with("lr_scheduler.");
    });
    std::vector<Version>& versions = by_settings[settings];
    SavedSettings facts = facts_of_data(one);
    const auto found =
        std::ranges::find_if(versions, [&facts](const Version& other) { return are_compatible_facts(facts, other.facts); });
    Version& version = found == versions.end() ? versions.emplace_back(Version{}) : *found;
    version.facts.merge(facts);
    version.members.push_back(&one);
  }
  for (const auto& [settings, versions] : by_settings) {
    for (const Version& version : versions) {
      for (SeededRun* one : version.members) {
        one->settings[kDataVersion] = versions.size() > 1 ? version.members.front()->run->name : "";
      }
    }
  }
}

SeededRuns finished_runs(std::span<const Run> runs) {
  SeededRuns finished;
  for (const Run& run : runs) {
    if (!run.settings.contains("debug.seed") || !run.outcome || run.outcome->ending != Ending::kFinished) {
      continue;
    }
    const RunSpec spec = read_run_spec(run.folder / "config.toml");
    if (const std::vector<ValidationPoint> history = validations_of_last_stage(run.folder, spec); !history.empty()) {
      const ValidationPoint shipped = std::filesystem::exists(run.folder / "best") ? best_validation(history) : history.back();
      finished.push_back({.run = &run, .spec = spec, .settings = own_settings(spec), .last = shipped});
      add_history(finished.back(), spec, kMostGenerations);
    }
  }
  mark_data_versions(finished);
  return finished;
}

const Score* judged_score(const SeededRun& one) {
  const std::optional<Evaluation>& evaluation = one.run->evaluation;
  const Score* score = evaluation ? find_score(evaluation->judged_model().scores, evaluation->primary) : nullptr;
  return score != nullptr && score->value ? score : nullptr;
}

struct SeedMetric {
  std::string name;
  std::function<double(const SeededRun&)> value;
  bool higher_is_better = false;
};

SeedMetric common_metric(const SeededRuns& runs) {
  const Score* first = judged_score(runs.front());
  const auto has_it = [first](const SeededRun& one) {
    return judged_score(one) != nullptr && judged_score(one)->metric == first->metric;
  };
  if (first != nullptr && std::ranges::all_of(runs, has_it)) {
    return {.name = first->metric,
            .value = [](const SeededRun& one) { return judged_score(one)->value.value_or(NAN); },
            .higher_is_better = first->higher_is_better};
  }
  if (std::ranges::all_of(runs, [](const SeededRun& one) { return one.last.bits_per_byte.has_value(); })) {
    return {.name = "validation bits per byte",
            .value = [](const SeededRun& one) { return one.last.bits_per_byte.value_or(NAN); }};
  }
  return {.name = "validation loss", .value = [](const SeededRun& one) { return one.last.loss; }};
}

// Returns the settings that decide which set a run is scored on.
std::string scored_data(const SeededRun& one) {
  std::string data = one.spec.setting("validation.path") + one.spec.setting("validation.split");
  if (one.spec.setting("validation.path") == R"("")") {
    data += one.spec.setting("dataset.path") + one.spec.setting("validation.share") + one.spec.setting("validation.split_by");
    data += one.settings.at(kDataVersion);
  }
  return data;
}

// Returns how much of that set was scored, in bytes if they are known.
double scored_amount(const SeededRun& one) {
  const auto tokens = static_cast<double>(one.last.tokens);
  return one.last.bits_per_byte ? one.last.loss * tokens / std::numbers::ln2 / *one.last.bits_per_byte : tokens;
}

bool is_unpacked(const SeededRun& one) {
  return std::ranges::any_of(one.spec.data_starts, &DataStart::is_unpacked);
}

// Returns why the two runs cannot be compared, or nothing.
std::string_view obstacle_between(const SeededRun& a, const SeededRun& b) {
  constexpr double kFraming = 0.01;  // another tokenizer or BOS changes a document's first and last bytes
  const bool is_by_validation = judged_score(a) == nullptr || judged_score(b) == nullptr;
  if (scored_data(a) != scored_data(b) || (is_by_validation && std::abs((scored_amount(a) / scored_amount(b)) - 1) > kFraming)) {
    return "The groups were scored on different data, so they cannot be compared. Give all the same validation.path, and "
           "validation.steps=-1.";
  }
  if (is_unpacked(a) != is_unpacked(b)) {
    return "The groups cannot be compared: one model crosses documents, so its steps held padding in place of further documents. "
           "Give all model.document_mask=false.";
  }
  return {};
}

std::string recipe_label(const SeededRun& one) {
  constexpr std::string_view kStart = "rhea run ";
  const std::string command = saved_command(one.spec.config);
  const std::string recipe = command.substr(command.starts_with(kStart) ? kStart.size() : 0);
  return std::filesystem::path(recipe.substr(0, recipe.find(" --"))).filename();
}

// A key that only some recipes have follows from the recipe, unless its values differ too.
std::string group_label(const SeededRun& own, const SeededRuns& all) {
  std::vector<std::string> parts;
  const auto value_in = [](const SeededRun& one, const std::string& key) {
    return one.settings.contains(key) ? one.settings.at(key) : one.spec.setting(key);
  };
  std::set<std::string> keys;
  for (const SeededRun& one : all) {
    std::ranges::transform(one.settings, std::inserter(keys, keys.end()), &SavedSettings::value_type::first);
  }
  for (const std::string& key : keys) {
    const auto differs = [&](const SeededRun& other) {
      return !value_in(other, key).empty() && value_in(other, key) != value_in(own, key);
    };
    if (key == kRecipeChange && std::ranges::any_of(all, differs)) {
      parts.insert(parts.begin(), recipe_label(own));
    } else if (key == kDataVersion && !own.settings.at(key).empty()) {
      parts.push_back(fmt::format("the data of {}", own.settings.at(key)));
    } else if (key == kHistory) {
      const auto has_other = [&](const SeededRun& other) { return other.settings.at(key) != own.settings.at(key); };
      if (std::ranges::any_of(all, has_other)) {
        parts.push_back(fmt::format("the stages of {}", own.run->name));
      }
    } else if (own.run->settings.contains(key) && std::ranges::any_of(all, differs)) {
      const bool may_follow_ranks = key == "training.global_batch_size";
      parts.push_back(fmt::format("{}={}", key, may_follow_ranks ? value_in(own, key) : own.run->settings.at(key)));
    }
  }
  return parts.empty() ? "all runs" : fmt::format("{}", fmt::join(parts, " "));
}

double mean_of_seeds(const SeedGroup& group) {
  return std::reduce(group.scores.begin(), group.scores.end()) / static_cast<double>(group.scores.size());
}

double squares_of_seeds(const SeedGroup& group) {
  double sum = 0;
  for (const double score : group.scores) {
    sum += std::pow(score - mean_of_seeds(group), 2);
  }
  return sum;
}

// Returns the half-width of the 95 % interval of the difference of two means, by Student's t; infinity without a second seed.
double noise_of_seeds(const SeedGroup& a, const SeedGroup& b) {
  const std::size_t degrees = a.scores.size() + b.scores.size() - 2;
  if (degrees == 0) {
    return INFINITY;
  }
  const double variance = (squares_of_seeds(a) + squares_of_seeds(b)) / static_cast<double>(degrees);
  const double inverse_counts = (1 / static_cast<double>(a.scores.size())) + (1 / static_cast<double>(b.scores.size()));
  return t_quantile(degrees) * std::sqrt(variance * inverse_counts);
}

// Replicas and repetitions of one seed count once.
std::vector<SeedGroup> group_by_settings(const SeededRuns& runs, const SeedMetric& metric) {
  std::map<SavedSettings, std::map<std::string, const SeededRun*>> by_seed;
  for (const SeededRun& one : runs) {
    by_seed[one.settings].try_emplace(one.seeds, &one);
  }
  std::vector<SeedGroup> groups;
  for (const auto& [settings, members] : by_seed) {
    SeedGroup group{.label = group_label(*members.begin()->second, runs), .runs = {}, .scores = {}};
    for (const auto& [seed, member] : members) {
      group.runs.push_back(member->run->name);
      group.scores.push_back(metric.value(*member));
    }
    if (std::ranges::count(groups, group.label, &SeedGroup::label) > 0) {  // two versions of one file
      group.label += fmt::format(" (as in {})", group.runs.front());
    }
    groups.push_back(std::move(group));
  }
  std::ranges::stable_sort(groups, {},
                           [&](const SeedGroup& group) { return (metric.higher_is_better ? -1 : 1) * mean_of_seeds(group); });
  return groups;
}

std::string note_of_repeats(const SeededRuns& runs, const std::vector<SeedGroup>& groups) {
  std::vector<std::string> names;
  for (const SeededRun& one : runs) {
    if (std::ranges::none_of(groups,
                             [&one](const SeedGroup& group) { return std::ranges::count(group.runs, one.run->name) > 0; })) {
      names.push_back(one.run->name);
    }
  }
  return names.empty() ? "" : fmt::format(" Left out, as repeats of a seed: {}.", fmt::join(names, ", "));
}

// Returns why the groups get no verdict, or nothing.
std::string obstacle_to_verdict(const SeededRuns& runs, const std::vector<SeedGroup>& groups) {
  for (const SeededRun& one : runs) {
    if (const std::string_view obstacle = obstacle_between(one, runs.front()); !obstacle.empty()) {
      return std::string(obstacle);
    }
  }
  for (const SeedGroup& group : groups) {
    if (group.scores.size() > 1 && std::ranges::min(group.scores) == std::ranges::max(group.scores)) {
      return fmt::format(
          "The seed changed nothing in {}, so the noise is unknown. Branches that keep their data's order need parents of other "
          "seeds.",
          fmt::join(group.runs, ", "));
    }
  }
  return {};
}

// Sets the standing of each other group, and returns the answer.
std::string judge_groups(std::vector<SeedGroup>& groups) {
  const SeedGroup& best = groups.front();
  std::vector<std::string> close;
  for (SeedGroup& other : std::span(groups).subspan(1)) {
    const double gap = std::abs(mean_of_seeds(other) - mean_of_seeds(best));
    const double noise = noise_of_seeds(best, other);
    other.standing = fmt::format("worse by {:.4f}, {} noise ({:.4f})", gap, gap > noise ? "beyond" : "within", noise);
    if (std::isinf(noise)) {
      other.standing = fmt::format("worse by {:.4f}, with one seed of each", gap);
    }
    if (gap <= noise) {
      close.push_back(other.label);
    }
  }
  if (groups.size() == 1) {
    return "The runs differ only in their seed, so the differences between them are noise.";
  }
  if (close.empty()) {
    return fmt::format("{} is best, by more than the seeds' noise.", best.label);
  }
  return fmt::format("{} leads, but is within the seeds' noise of {}. More seeds may tell them apart.", best.label,
                     fmt::join(close, "; "));
}

Row seed_row(const SeedGroup& group) {
  const auto seeds = static_cast<double>(group.scores.size());
  const std::string spread = seeds > 1 ? fmt::format(" ± {:.4f}", std::sqrt(squares_of_seeds(group) / (seeds - 1))) : "";
  return {group.label, fmt::format("{}", fmt::join(group.runs, ", ")), fmt::format("{:.4f}{}", mean_of_seeds(group), spread),
          group.standing};
}

}  // namespace

Ablation compare_seed_groups(std::span<const Run> runs) {
  const SeededRuns finished = finished_runs(runs);
  if (finished.size() < 2) {
    return {};
  }
  const SeedMetric metric = common_metric(finished);
  Ablation ablation{.metric = metric.name, .groups = group_by_settings(finished, metric)};
  if (std::ranges::all_of(ablation.groups, [](const SeedGroup& group) { return group.scores.size() < 2; })) {
    return {};
  }
  ablation.answer = obstacle_to_verdict(finished, ablation.groups);
  if (ablation.answer.empty()) {
    ablation.answer = judge_groups(ablation.groups);
  } else {
    std::ranges::for_each(ablation.groups, [](SeedGroup& group) { group.standing = kMissing; });
  }
  ablation.answer += note_of_repeats(finished, ablation.groups);
  if (finished.size() < runs.size()) {
    ablation.answer +=
        fmt::format(" Left out, as unfinished or not validated: {} of {} runs.", runs.size() - finished.size(), runs.size());
  }
  return ablation;
}

std::string ablation_html(const Ablation& ablation) {
  std::vector<Row> rows;
  for (const SeedGroup& group : ablation.groups) {
    Row& row = rows.emplace_back(seed_row(group));
    std::ranges::transform(row, row.begin(), text);
  }
  if (rows.empty()) {
    return {};
  }
  const Row header = {"settings", "runs", text(ablation.metric) + ", mean ± standard deviation", "beside the best"};
  const std::string method = "Noise is half the 95 % interval of a difference between two groups' means, by Student's t.";
  return element("p", "", text(ablation.answer)) + table("stacked", header, rows) + element("p", "muted", method);
}

std::string ablation_text(const Ablation& ablation) {
  if (ablation.groups.empty()) {
    return {};
  }
  std::string lines = fmt::format("{}, mean ± standard deviation of the seeds:\n", ablation.metric);
  for (const SeedGroup& group : ablation.groups) {
    const Row row = seed_row(group);
    lines += fmt::format("  {}  {} ({}): {}\n", row[2], row[0], row[1], row[3]);
  }
  return printable(lines + ablation.answer + "\n");
}

}  // namespace rhea::cli::report
