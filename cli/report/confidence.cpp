// Accuracy against coverage: how many responses reach a confidence, and how many of those are right.
#include "cli/report/html.h"
#include "cli/report/sections.h"
#include "rhea/core/printable.h"

#include <fmt/format.h>

namespace rhea::cli::report {
namespace {

std::string proportion_html(std::int64_t count, std::int64_t examples, const Interval& interval) {
  const auto successes = static_cast<double>(count);
  const auto trials = static_cast<double>(examples);
  const Score score{.metric = "",
                    .value = successes / trials,
                    .standard_error = {},
                    .is_fraction = true,
                    .interval = interval,
                    .count = count,
                    .examples = examples};
  return score_html(&score);
}

std::string calibration_sentence(const ModelScores& model) {
  const ConfidenceScores& confidence = model.confidence;
  if (confidence.calibration_examples == 0) {
    return fmt::format("The confidence of {} is raw, and so usually too high.", model.name);
  }
  return fmt::format("The confidence of {} is calibrated on {} held-out examples.{}", model.name,
                     with_thousands(confidence.calibration_examples),
                     confidence.is_cross_fitted ? " Some or all of them are among these rows." : "");
}

std::string coverage_table(const ModelScores& model, std::int64_t examples) {
  const ConfidenceScores& confidence = model.confidence;
  if (confidence.coverage.empty()) {
    return "";
  }
  const std::int64_t wrong = confidence.coverage.front().count - confidence.coverage.front().correct;
  if (wrong == 0) {
    return element("p", "",
                   text(fmt::format("Every response of {} is right, so these examples suggest no threshold. {}", model.name,
                                    calibration_sentence(model))));
  }
  std::vector<Row> rows;
  rows.reserve(confidence.coverage.size());
  for (const CoverageRow& row : confidence.coverage) {
    rows.push_back({row.threshold > 0 ? fmt::format("above {}", row.threshold) : "any",
                    fmt::format("{:.0f}%", percent(row.count, examples)), proportion_html(row.correct, row.count, row.interval),
                    fmt::format("{:.0f}%", percent(row.count - row.correct, wrong)), fmt::format("{:.2f}", row.mean_confidence)});
    if (row.correct == row.count) {
      break;  // a higher threshold only rejects right responses
    }
  }
  const std::string warning = confidence.warning.empty() ? "" : element("p", "", text(confidence.warning));
  return element("p", "muted", text(calibration_sentence(model))) + warning +
         table("numbers", {"confidence", "share of the rows", "right", "wrong rows that pass", "mean confidence"}, rows);
}

std::string coverage_tables(const Evaluation& evaluation) {
  std::string tables;
  for (const ModelScores& model : evaluation.models) {
    tables += coverage_table(model, evaluation.num_examples);
  }
  return tables;
}

}  // namespace

std::string confidence_section(std::span<const Run> runs) {
  return section("confidence", "Which responses to trust", for_each_evaluation(runs, coverage_tables));
}

}  // namespace rhea::cli::report
