// The verdict in terms of the metrics, for the table and for `verdict` in results.json.
#include "rhea/eval/scores/column_scores.h"
#include "rhea/eval/scores/metric_text.h"
#include "rhea/eval/table_decoding.h"
#include "rhea/eval/verdict/verdict.h"

#include <fmt/ranges.h>

#include <algorithm>

namespace rhea {
namespace {

std::string listed_changes(const MetricChanges& changes) {
  constexpr std::size_t kMost = 3;
  std::vector<std::string> clauses;
  for (const MetricChange& change : std::span(changes).first(std::min(kMost, changes.size()))) {
    clauses.push_back(change.text());
  }
  if (changes.size() > kMost) {
    clauses.push_back(fmt::format("likewise for {} more", changes.size() - kMost));
  }
  return fmt::to_string(fmt::join(clauses, ", and "));
}

// Continues a sentence about `lead` with the changes that contradict it, or that decide what it leaves open.
std::string further_changes(const MetricChange& lead, const MetricChanges& others) {
  std::string text;
  for (const Trend trend : {Trend::kBetter, Trend::kWorse}) {
    if (const MetricChanges changes = with_trend(others, trend); trend != lead.trend && !changes.empty()) {
      text += (lead.is_significant() || !text.empty() ? ", but " : ", and ") + listed_changes(changes);
    }
  }
  return text;
}

std::string literal_matches_text(const TableSpec& table, const ModelResults& model) {
  constexpr std::size_t kMost = 8;
  std::multimap<double, std::string> by_match;
  for (const OutputColumn& column : table.outputs) {
    if (const Metric* match = find_metric(model.metrics, column.name + kLiteralMatch)) {
      by_match.emplace(match->value, column.name + " " + number_text(*match));
    }
  }
  std::vector<std::string> parts;
  for (const auto& [match, text] : by_match) {
    if (parts.size() == kMost && by_match.size() > kMost + 1) {
      parts.push_back(fmt::format("and {} more with at least {:.1f} %", by_match.size() - kMost, 100 * match));
      break;
    }
    parts.push_back(text);
  }
  return parts.empty() ? "" : fmt::format(". Literal match by column: {}", fmt::join(parts, ", "));
}

const char* lead_phrase(Trend trend, bool is_disputed) {
  switch (trend) {
    case Trend::kUntested: return "but no test was possible against";
    case Trend::kWithinNoise: return "but is within noise of";
    default: return is_disputed ? "ahead of" : "and beats";
  }
}

std::string disagreement_prefix(const Verdict& verdict) {
  const bool has_gain = verdict.main.trend == Trend::kBetter || !with_trend(verdict.others, Trend::kBetter).empty();
  return has_gain && verdict.has(FindingLevel::kHarm) ? "the measures disagree: " : "";
}

std::string baseline_clause(const Verdict& verdict) {
  for (const TrivialBaseline& baseline : verdict.trivial) {
    if (baseline.is_passed) {
      continue;
    }
    const std::string score = number_text(baseline.metric);
    switch (baseline.kind) {
      case TrivialKind::kMajority:
        return fmt::format(", but not {}above the majority baseline", baseline.margin() > 0 ? "clearly " : "");
      case TrivialKind::kConstant: return fmt::format(", but not clearly better than a constant guess ({})", score);
      case TrivialKind::kChance: return fmt::format(", but not clearly above chance ({})", score);
      case TrivialKind::kNearest: return fmt::format(", but not above copying the nearest training example ({})", score);
      case TrivialKind::kEcho: return fmt::format(", but not clearly better than repeating the prompt ({})", score);
      case TrivialKind::kForm: break;
    }
  }
  return {};
}

std::string form_sentence(const Verdict& verdict) {
  const auto form = std::ranges::find(verdict.trivial, TrivialKind::kForm, &TrivialBaseline::kind);
  if (form == verdict.trivial.end()) {
    return {};
  }
  const std::string own = fmt::format("{} ({})", form->own->name, number_text(*form->own));
  if (!form->is_passed) {
    return fmt::format(". But {} does not clearly beat what form alone earns ({})", own, number_text(form->metric));
  }
  const bool is_telling = !form->own->is_binary && form->own->is_fraction;
  return is_telling ? fmt::format(". Form alone earns {}, against the model's {}", number_text(form->metric), own) : "";
}

std::string further_sentences(const Scoreboard& board, const Verdict& verdict) {
  std::string text;
  const bool has_worse_metric = verdict.main.trend == Trend::kWorse || !with_trend(verdict.others, Trend::kWorse).empty();
  for (const auto& [kind, level, words] : verdict.findings) {
    const bool is_said = (kind == FindingKind::kWorseMeasure && has_worse_metric) || kind == FindingKind::kTrivialBaseline;
    if (level != FindingLevel::kNote && !is_said) {
      text +=
          fmt::format(". But {}{}", static_cast<char>(std::tolower(static_cast<unsigned char>(words.front()))), words.substr(1));
    } else if (kind == FindingKind::kPictures || kind == FindingKind::kResolution) {
      text += ". " + words;
    }
  }
  const Results* sample = board.details.beside_start.get();
  if (sample != nullptr && sample->models().front().outcomes.size() < board.models[verdict.model].outcomes.size()) {
    text += fmt::format(". The base was scored on {} of the examples", sample->models().front().outcomes.size());
  }
  text += form_sentence(verdict);
  if (board.is_prose()) {
    text += ". Word overlap does not check facts";
  }
  return board.table != nullptr ? text + literal_matches_text(board.table->table, board.models[verdict.model]) : text;
}

std::string sentence_beside_start(const Scoreboard& board, const Verdict& verdict) {
  const ModelResults& model = board.models[verdict.model];
  if (model.outcomes.size() == 1) {
    return "one example cannot tell";
  }
  std::string text = disagreement_prefix(verdict) + verdict.main.text() + baseline_clause(verdict);
  const auto written = std::ranges::find(verdict.others, response_metric(model, board.kind), &MetricChange::after);
  if (written != verdict.others.end() && (!written->is_significant() || written->trend == verdict.main.trend)) {
    text += ", and " + written->text();
  }
  return text + further_changes(verdict.main, verdict.others);
}

std::string sentence_of_rivals(const Scoreboard& board, const Verdict& verdict) {
  const std::string& best = board.models[verdict.model].name;
  const std::string& second = board.models[verdict.baseline].name;
  const MetricChange lead = board.deciding_change(verdict.baseline, verdict.model);
  const Metric& metric = *lead.after;
  const double margin = metric.higher_is_better() ? lead.difference.value : -lead.difference.value;
  std::string text = disagreement_prefix(verdict);
  if (margin == 0) {
    text += fmt::format("{} and {} tie for the best {} ({})", best, second, metric.name, number_text(metric));
  } else if (margin < 0) {  // the comparisons of three models can form a circle
    text += fmt::format("no model is clearly the best. For {} against {}, {}", best, second, lead.text());
  } else {
    text += fmt::format("{} has the best {} ({}), {} the second, {} ({}): {}", best, metric.name, number_text(metric),
                        lead_phrase(lead.trend, !text.empty()), second, number_text(*lead.before),
                        difference_text(metric, lead.difference));
  }
  if (lead.after != verdict.main.after && !verdict.main.is_significant()) {
    text += ", while " + verdict.main.text();
  }
  MetricChanges others = verdict.others;
  others.push_back(verdict.main);
  return text + baseline_clause(verdict) + further_changes(lead, others);
}

}  // namespace

std::string verdict_sentence(const Scoreboard& board) {
  const Verdict verdict = verdict_of(board);
  const std::string head = board.details.are_rivals ? sentence_of_rivals(board, verdict) : sentence_beside_start(board, verdict);
  return board.details.preface + head + further_sentences(board, verdict);
}

}  // namespace rhea
