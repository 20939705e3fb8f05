// The overview of the runs, and their settings.
#include "cli/report/html.h"
#include "cli/report/sections.h"
#include "rhea/core/printable.h"
#include "rhea/core/text.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <cmath>
#include <cstdint>
#include <set>

namespace rhea::cli::report {
namespace {

std::string setting(const Run& run, const std::string& key) {
  const auto found = run.settings.find(key);
  return found == run.settings.end() ? "" : found->second;
}

std::string model_cell(const Run& run) {
  const auto unquoted = [&](const std::string& key) { return std::string(trimmed(setting(run, key), "\"")); };
  const std::string path = unquoted("model.path");
  const std::string model = path.empty() ? std::string(trimmed(unquoted("model.name") + " " + unquoted("model.flavor"))) : path;
  return model.empty() ? kMissing : text(elide_middle(model, 48));
}

std::string last_value(const std::vector<Point>& points) {
  return points.empty() ? kMissing : fmt::format("{:.4f}", points.back().y);
}

// -1 if none was logged. A run whose data ends between two logged steps still validates at its last one.
std::int64_t last_step(const RunHistory& curves) {
  const auto end_of = [](const std::vector<Point>& points) { return points.empty() ? -1 : points.back().x; };
  return std::llround(std::max(end_of(curves.loss), end_of(curves.validation_loss)));
}

// With eval.keep_best, or while a run trains on, the score is of an earlier step than the losses beside it.
std::string score_cell(const Run& run) {
  if (!run.evaluation) {
    return kMissing;
  }
  const std::string& primary = run.evaluation->primary;
  const auto step = run.evaluation->step;
  const std::string label = step && *step < last_step(run.curves) ? fmt::format("{} at step {}", primary, *step) : primary;
  return element("span", "muted", text(label)) + " " + score_html(find_score(run.evaluation->judged_model().scores, primary));
}

Row overview_row(const Run& run) {
  const std::int64_t step = last_step(run.curves);
  return {text(run.name),
          model_cell(run),
          step < 0 ? kMissing : std::to_string(step),
          last_value(run.curves.loss),
          last_value(run.curves.validation_loss),
          score_cell(run)};
}

std::string settings_table(const std::vector<const Run*>& runs, const std::set<std::string>& keys) {
  Row header = {"key"};
  for (const Run* run : runs) {
    header.push_back(text(run->name));
  }
  std::vector<Row> rows;
  for (const std::string& key : keys) {
    Row& row = rows.emplace_back(Row{text(key)});
    for (const Run* run : runs) {
      row.push_back(run->settings.contains(key) ? text(setting(*run, key)) : kMissing);
    }
  }
  return table("settings stacked", header, rows);
}

std::string changes_table(const std::vector<const Run*>& runs) {
  std::vector<Row> rows;
  for (const Run* run : runs) {
    for (const RecordedChange& change : run->changes) {
      rows.push_back(
          {text(run->name), fmt::to_string(change.step), text(change.name), text(change.old_value), text(change.value)});
    }
  }
  return rows.empty() ? "" : table("settings stacked", {"run", "changed after step", "key", "from", "to"}, rows);
}

}  // namespace

std::string run_facts(const Run& run) {
  const Row row = overview_row(run);
  const Row labels = {"", "", "step ", "loss ", "validation loss "};
  std::vector<std::string> facts;
  for (std::size_t i = 1; i < labels.size(); ++i) {
    if (row[i] != kMissing) {
      facts.push_back(element("span", "", labels[i] + row[i]));
    }
  }
  if (run.evaluation && run.evaluation->step && *run.evaluation->step < last_step(run.curves)) {
    facts.push_back(element("span", "", fmt::format("scored at step {}", *run.evaluation->step)));
  }
  return facts.empty() ? "" : element("p", "muted facts", fmt::format("{}", fmt::join(facts, " · ")));
}

std::string runs_table(std::span<const Run> runs) {
  std::vector<Row> rows;
  std::ranges::transform(runs, std::back_inserter(rows), overview_row);
  Row header = {"run", "model", "last step", "loss", "validation loss", "score"};
  const auto learning_rate = [](const Run& run) { return setting(run, "optimizer.lr"); };
  if (std::ranges::count(runs, learning_rate(runs.front()), learning_rate) < std::ssize(runs)) {
    header.insert(header.begin() + 2, "learning rate");
    for (std::size_t i = 0; i < runs.size(); ++i) {
      rows[i].insert(rows[i].begin() + 2, text(learning_rate(runs[i])));
    }
  }
  return table("numbers runs stacked", header, rows);
}

std::string settings_section(std::span<const Run> runs) {
  std::vector<const Run*> configured;
  std::set<std::string> keys;
  for (const Run& run : runs) {
    if (!run.settings.empty()) {
      configured.push_back(&run);
    }
    for (const auto& [key, value] : run.settings) {
      keys.insert(key);
    }
  }
  if (keys.empty()) {
    return "";
  }
  const std::string all =
      changes_table(configured) + collapsed(fmt::format("All {} settings", keys.size()), settings_table(configured, keys));
  if (configured.size() == 1) {
    return section("settings", "Settings", all);
  }
  std::erase_if(keys, [&](const std::string& key) {
    const auto agrees = [&](const Run* run) { return setting(*run, key) == setting(*configured.front(), key); };
    return key == "job.dump_folder" || std::ranges::all_of(configured, agrees);
  });
  const std::string differing =
      keys.empty() ? element("p", "", "The runs have the same settings.") : settings_table(configured, keys);
  return section("settings", "Settings that differ", differing + all);
}

}  // namespace rhea::cli::report
