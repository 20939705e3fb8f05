#include "rhea/eval/verdict/summary.h"

#include "rhea/core/json_text.h"
#include "rhea/core/log_details.h"
#include "rhea/core/process/outcome.h"
#include "rhea/eval/scores/metric_text.h"
#include "rhea/eval/scores/metric_traits.h"
#include "rhea/metrics/significance.h"

#include <unistd.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <cmath>

namespace rhea {
namespace {

std::string headline_beside_base(Standing standing) {
  switch (standing) {
    case Standing::kBetter: return "Better than its base";
    case Standing::kUnproven: return "The score improved, but that does not prove a better model";
    case Standing::kMixed: return "Better in one way, but worse in another";
    case Standing::kWorse: return "Worse than its base";
    default: return "Not clearly better than its base";
  }
}

std::string headline_of_rivals(Standing standing, const std::string& best, const std::string& second) {
  switch (standing) {
    case Standing::kBetter: return fmt::format("{} is better than {}", best, second);
    case Standing::kUnproven: return fmt::format("{} leads, but that does not prove it better than {}", best, second);
    case Standing::kMixed: return fmt::format("{} ranks first, but is worse in one way", best);
    default: return fmt::format("{} is not clearly better than {}", best, second);
  }
}

}  // namespace

std::string headline_of(const Scoreboard& board, const Verdict& verdict) {
  if (verdict.standing == Standing::kScored) {
    return board.details.is_training_data ? "Scored on training data, without a verdict"
                                          : "Scored alone, without a model to compare with";
  }
  if (board.details.are_rivals) {
    return headline_of_rivals(verdict.standing, board.models[verdict.model].name, board.models[verdict.other].name);
  }
  return headline_beside_base(verdict.standing);
}

std::vector<ShownScore> shown_scores(const Scoreboard& board, const Verdict& verdict) {
  std::vector<ShownScore> scores = {{"model", board.models[verdict.model].name, verdict.main.after}};
  for (const std::size_t index : board.ranking()) {
    if (const ModelResults& other = board.models[index]; index != verdict.model) {
      scores.push_back({board.details.are_rivals ? "rival" : "start", other.name, &other.metrics.front()});
    }
  }
  if (const Results* sample = board.details.beside_start.get()) {
    const ModelResults& start = sample->models().front();
    scores.push_back({"start", fmt::format("{}, on {} of them", start.name, start.outcomes.size()), verdict.main.before});
  }
  if (const BaselineCheck* baseline = verdict.best_baseline()) {
    scores.push_back({"trivial", std::string(baseline->name()), &baseline->metric});
  }
  return scores;
}

std::string interval_in_words(const Metric& metric) {
  if (!std::isfinite(metric.standard_error())) {
    return {};
  }
  const double half = t_quantile(std::ssize(metric.deviations) - 1) * metric.standard_error();
  const Interval interval = metric.interval().value_or(Interval{.low = metric.value - half, .high = metric.value + half});
  if (is_shown_in_percent(metric)) {
    return fmt::format("{:.1f} to {:.1f}", 100 * interval.low, 100 * interval.high);
  }
  return fmt::format("{:.4g} to {:.4g}", interval.low, interval.high);
}

nlohmann::ordered_json summary_json(const Scoreboard& board) {
  const Verdict verdict = verdict_of(board);
  nlohmann::ordered_json json = {{"standing", name_of(verdict.standing)},
                                 {"headline", headline_of(board, verdict)},
                                 {"model", verdict.model},
                                 {"baseline", board.models.size() > 1 ? nlohmann::ordered_json(verdict.other) : nullptr},
                                 {"metric", verdict.main.after->name},
                                 {"label", traits_of(verdict.main.after->name, board.kind).label},
                                 {"findings", nlohmann::ordered_json::array()}};
  for (const auto& [role, name, metric] : shown_scores(board, verdict)) {
    json["scores"].push_back({{"role", role},
                              {"name", name},
                              {"value", metric->value},
                              {"text", number_text(*metric)},
                              {"interval_text", role == "trivial" ? "" : interval_in_words(*metric)}});
  }
  for (const auto& [kind, level, text] : verdict.findings) {
    json["findings"].push_back({{"kind", name_of(kind)}, {"level", name_of(level)}, {"text", text + "."}});
  }
  return json;
}

std::string verdict_text(const Scoreboard& board) {
  const Verdict verdict = verdict_of(board);
  std::string text = headline_of(board, verdict);
  const std::string change = "Its " + verdict.main.text(board.kind);
  if (verdict.standing != Standing::kScored && std::ranges::count(verdict.findings, change, &Finding::text) == 0) {
    text += ". " + change;
  }
  for (const Finding& finding : verdict.findings) {
    text += ". " + finding.text;
  }
  return text;
}

bool shows_one_screen() {
  return hides_details() && is_watched(STDOUT_FILENO);
}

void announce_verdict(const Scoreboard& board) {
  record_verdict(dump_json(summary_json(board), kNoIndent, InvalidUtf8::kReplace));
  warn_of_forgetting(board.details.general, /*is_detail=*/shows_one_screen());
  for (const auto& [kind, level, text] : verdict_of(board).findings) {
    if (level != FindingLevel::kNote && (kind == FindingKind::kOverlap || kind == FindingKind::kParentTask)) {
      log_warning_of(name_of(kind), text, /*is_detail=*/shows_one_screen());
    }
  }
}

}  // namespace rhea
