// Scores with their uncertainty, paired differences and confusions.
#include "cli/report/html.h"
#include "cli/report/sections.h"
#include "rhea/core/printable.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <cmath>

namespace rhea::cli::report {
namespace {

std::string number(double value, bool is_fraction) {
  if (is_fraction) {
    return fmt::format("{:.1f}", 100 * value);
  }
  return std::abs(value) < 1000 ? fmt::format("{:.3f}", value) : fmt::format("{:.5g}", value);
}

std::string value_html(const Score* score) {
  return score == nullptr || !score->value ? kMissing
                                           : number(*score->value, score->is_fraction) + (score->is_fraction ? "%" : "");
}

std::string signed_number(double value, bool is_fraction) {
  return (value < 0 ? "−" : "") + number(std::abs(value), is_fraction);
}

// Returns the count and the interval of a proportion, and the standard error of any other score.
std::string uncertainty(const Score& score) {
  if (!score.interval) {
    return score.standard_error ? "± " + number(*score.standard_error, score.is_fraction) : "";
  }
  const std::string count = score.count ? fmt::format("({}/{}) ", *score.count, score.examples) : "";
  return fmt::format("{}[{}, {}]", count, signed_number(score.interval->low, score.is_fraction),
                     signed_number(score.interval->high, score.is_fraction));
}

std::string error_html(const Score& score) {
  const std::string html = uncertainty(score);
  return html.empty() ? "" : " " + element("span", "muted", html);
}

bool is_judged_better(const Comparison& comparison, const Evaluation& evaluation) {
  return evaluation.summary && evaluation.summary->standing == "better" && comparison.model == evaluation.judged;
}

// A gain is called "better" only if the saved verdict confirms it.
std::string trend_badge(const Comparison& comparison, bool is_confirmed) {
  const Score& difference = comparison.difference;
  if (comparison.within_noise) {
    return element("span", "badge", difference.standard_error ? "within noise" : "no test");
  }
  if ((*difference.value > 0) != difference.higher_is_better) {
    return element("span", "badge bad", "worse");
  }
  if (is_confirmed) {
    return element("span", "badge good", "better");
  }
  return element("span", "badge", difference.higher_is_better ? "higher" : "lower");
}

std::string difference_html(const Comparison& comparison, bool is_confirmed = false) {
  const Score& difference = comparison.difference;
  if (!difference.value) {
    return kMissing;
  }
  return fmt::format("{}{}{}{} {}", *difference.value < 0 ? "−" : "+",
                     number(std::abs(*difference.value), difference.is_fraction),
                     difference.is_fraction ? element("span", "muted", " points") : "", error_html(difference),
                     trend_badge(comparison, is_confirmed));
}

// Returns the metrics of all models, the primary one first.
std::vector<std::string> metric_names(const Evaluation& evaluation) {
  std::vector<std::string> names = {evaluation.primary};
  for (const ModelScores& model : evaluation.models) {
    for (const Score& score : model.scores) {
      if (std::ranges::find(names, score.metric) == names.end()) {
        names.push_back(score.metric);
      }
    }
  }
  return names;
}

std::string describe(const Evaluation& evaluation) {
  return text(fmt::format("{} example{}{}{} · task: {}{}", with_thousands(evaluation.num_examples),
                          evaluation.num_examples == 1 ? "" : "s", evaluation.dataset.empty() ? "" : " of ", evaluation.dataset,
                          evaluation.task, evaluation.step ? " · step " + with_thousands(*evaluation.step) : ""));
}

std::string between_runs(std::span<const Run> runs) {
  std::vector<Row> rows;
  for (const Comparison& comparison : compare_runs(runs)) {
    rows.push_back({text(runs[comparison.model].name + " − " + runs[comparison.baseline].name),
                    text(comparison.difference.metric), difference_html(comparison)});
  }
  return rows.empty()
             ? ""
             : element("h3", "", "Between runs") + table("numbers between stacked", {"runs", "metric", "difference"}, rows);
}

std::string majority_html(const Evaluation& evaluation) {
  constexpr std::size_t kLongestLabel = 120;
  if (!evaluation.majority || evaluation.majority->count < 2) {  // labels that all differ have no majority
    return "";
  }
  const Majority& majority = *evaluation.majority;
  return element("p", "majority",
                 text(fmt::format("Majority baseline: always “{}” has accuracy {:.1f}% ({}/{}) and macro_f1 {:.1f}%.",
                                  shortened(majority.label, kLongestLabel), 100 * majority.accuracy, majority.count,
                                  evaluation.num_examples, 100 * majority.macro_f1)));
}

std::string nearest_html(const Evaluation& evaluation) {
  const Score* nearest = find_score(evaluation.nearest, evaluation.primary);
  if (nearest == nullptr) {
    return "";
  }
  return element("p", "nearest",
                 fmt::format("Copying the nearest training example has {} {}.", text(evaluation.primary), score_html(nearest)));
}

std::string equal_metrics_html(const std::map<std::string, std::vector<std::string>>& equals) {
  std::string html;
  for (const auto& [shown, others] : equals) {
    html += element("p", "muted equals", text(fmt::format("Equal to {}, and not shown: {}.", shown, fmt::join(others, ", "))));
  }
  return html;
}

std::string confusion_table(const ModelScores& model) {
  constexpr std::size_t kMostConfusions = 10, kLongestLabel = 120;
  std::vector<Row> rows;
  for (const Confusion& confusion : std::span(model.confusions).first(std::min(model.confusions.size(), kMostConfusions))) {
    rows.push_back({text(shortened(confusion.expected, kLongestLabel)), text(shortened(confusion.predicted, kLongestLabel)),
                    with_thousands(confusion.count)});
  }
  return rows.empty() ? "" : table("confusions", {"expected", "predicted by " + text(model.name), "count"}, rows);
}

std::string confusion_tables(const Evaluation& evaluation) {
  std::string tables;
  for (const ModelScores& model : evaluation.models) {
    tables.insert(0, confusion_table(model));  // the tuned model first
  }
  return tables.empty() ? "" : element("div", "columns", tables);
}

std::string scores_html(const Evaluation& evaluation) {
  const std::string caveats = evaluation.summary ? caveats_html(evaluation) : "";  // otherwise the page leads with them
  return element("p", "muted", describe(evaluation)) + score_table(evaluation) + majority_html(evaluation) +
         nearest_html(evaluation) + caveats;
}

}  // namespace

std::string score_html(const Score* score) {
  return value_html(score) + (score != nullptr && score->value ? error_html(*score) : "");
}

std::string score_table(const Evaluation& evaluation) {
  using Pair = std::pair<std::size_t, std::size_t>;
  std::map<Pair, std::map<std::string, std::string>> differences;
  for (const Comparison& comparison : evaluation.comparisons) {
    differences[{comparison.baseline, comparison.model}][comparison.difference.metric] =
        difference_html(comparison, is_judged_better(comparison, evaluation));
  }
  Row header = {"metric"};
  for (const ModelScores& model : evaluation.models) {
    header.push_back(text(model.name));
  }
  for (const auto& [pair, cells] : differences) {
    header.push_back(text(evaluation.models[pair.second].name + " − " + evaluation.models[pair.first].name));
  }
  std::vector<Row> rows;
  std::map<std::string, std::vector<std::string>> equals;  // of a metric that is shown
  for (const std::string& metric : metric_names(evaluation)) {
    if (const std::string first = first_equal_metric(evaluation, metric); first != metric) {
      equals[first].push_back(metric);
      continue;
    }
    Row& row = rows.emplace_back(Row{text(metric)});
    for (const ModelScores& model : evaluation.models) {
      row.push_back(score_html(find_score(model.scores, metric)));
    }
    for (const auto& [pair, cells] : differences) {
      row.push_back(cells.contains(metric) ? cells.at(metric) : kMissing);
    }
  }
  return table("numbers stacked", header, rows) + equal_metrics_html(equals);
}

std::string caveats_html(const Evaluation& evaluation) {
  std::string html;
  const auto add = [&](const ModelScores& model, std::int64_t count, std::string_view what) {
    if (count > 0) {
      html += element(
          "p", "caveat caution",
          text(fmt::format("{}: {} of {} {}", model.name, with_thousands(count), with_thousands(evaluation.num_examples), what)));
    }
  };
  for (const ModelScores& model : evaluation.models) {
    add(model, model.cut_off_responses, "responses were cut off at the length limit and scored as they are.");
    add(model, model.truncated_prompts, "examples lost their beginning to fit the context.");
  }
  return html;
}

std::string best_score(std::span<const Run> runs) {
  constexpr std::string_view kOneScore =
      "That compares one score. For a verdict between runs, name them to <code>rhea eval</code>.";
  const std::optional<Comparison> lead = compare_best_runs(runs);
  if (!lead) {
    return "";
  }
  const std::string sentence = fmt::format("{} has the best {}. Against the second, {}: ", runs[lead->model].name,
                                           lead->difference.metric, runs[lead->baseline].name);
  return element("p", "best", text(sentence) + difference_html(*lead)) + element("p", "muted", kOneScore);
}

std::string scores_section(std::span<const Run> runs) {
  const std::string html = between_runs(runs) + for_each_evaluation(runs, scores_html);
  constexpr std::string_view kLegend =
      "[ ] is a 95% interval, and ± one standard error. Differences are paired by example; “within noise” means p ≥ 0.05.";
  return section("scores", "Scores", html.empty() ? "" : html + element("p", "muted", kLegend));
}

std::string confusions_section(std::span<const Run> runs) {
  return section("confusions", "Commonest confusions", for_each_evaluation(runs, confusion_tables));
}

}  // namespace rhea::cli::report
