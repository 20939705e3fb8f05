#include "rhea/eval/confidence/coverage.h"

#include "rhea/metrics/clusters.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <set>

namespace rhea {
namespace {

// Rounds `accepted` down to the fewest decimals that keep it above `rejected`.
double threshold_between(double rejected, double accepted) {
  double threshold = 0;
  for (const double steps : {1e2, 1e3, 1e4}) {
    threshold = std::floor(accepted * steps) / steps;
    if (threshold > rejected) {
      break;
    }
  }
  return threshold;
}

std::set<double> decile_thresholds(std::span<const Confidence> confidences) {
  constexpr std::size_t kParts = 10;
  std::vector<double> sorted(confidences.size());
  std::ranges::transform(confidences, sorted.begin(), &Confidence::response);
  std::ranges::sort(sorted);
  std::set<double> thresholds = {0};
  for (std::size_t part = 1; part < kParts; ++part) {
    if (const std::size_t rejected = sorted.size() * part / kParts; rejected > 0) {
      thresholds.insert(threshold_between(sorted[rejected - 1], sorted[rejected]));
    }
  }
  return thresholds;
}

// A tie counts half.
double pairs_in_order(std::span<const double> right, std::vector<double> wrong) {
  std::ranges::sort(wrong);
  double pairs = 0;
  for (const double confidence : right) {
    const auto ties = std::ranges::equal_range(wrong, confidence);
    pairs += static_cast<double>(ties.begin() - wrong.begin()) + (static_cast<double>(ties.size()) / 2);
  }
  return pairs;
}

}  // namespace

std::vector<Coverage> accuracy_by_coverage(std::span<const Outcome> outcomes, std::span<const Confidence> confidences,
                                           std::span<const std::int64_t> repeated_inputs) {
  std::vector<Coverage> rows;
  for (const double threshold : decile_thresholds(confidences)) {
    Coverage row{.threshold = threshold};
    double sum = 0;
    std::vector<std::int64_t> inputs;
    for (std::size_t i = 0; i < confidences.size(); ++i) {
      if (confidences[i].response >= threshold) {
        inputs.push_back(repeated_inputs.empty() ? row.count : repeated_inputs[i]);
        ++row.count;
        row.correct += outcomes[i].correct ? 1 : 0;
        sum += confidences[i].response;
      }
    }
    if (row.count > 0 && (rows.empty() || row.count < rows.back().count)) {
      row.mean_confidence = sum / static_cast<double>(row.count);
      row.interval = cluster_interval(static_cast<double>(row.correct) / static_cast<double>(row.count), inputs);
      rows.push_back(row);
    }
  }
  return rows;
}

std::optional<Separation> separation_of(std::span<const Outcome> outcomes, std::span<const Confidence> confidences,
                                        std::span<const std::int64_t> repeated_inputs) {
  constexpr double kOneSidedQuantile = 1.645;
  std::vector<double> right;
  std::vector<double> wrong;
  std::set<std::int64_t> seen;
  for (std::size_t i = 0; i < confidences.size(); ++i) {
    if (repeated_inputs.empty() || seen.insert(repeated_inputs[i]).second) {
      std::vector<double>& group = outcomes[i].correct ? right : wrong;
      group.push_back(confidences[i].response);
    }
  }
  if (right.empty() || wrong.empty()) {
    return std::nullopt;
  }
  const auto pairs = static_cast<double>(right.size() * wrong.size());
  const double auroc = pairs_in_order(right, wrong) / pairs;
  const double standard_error = std::sqrt(static_cast<double>(right.size() + wrong.size() + 1) / (12 * pairs));
  return Separation{.auroc = auroc, .is_significant = auroc > 0.5 + (kOneSidedQuantile * standard_error)};
}

std::string separation_warning(std::span<const Outcome> outcomes, std::span<const Confidence> confidences,
                               std::span<const std::int64_t> repeated_inputs) {
  if (std::ranges::none_of(outcomes, &Outcome::correct)) {
    return "No row is right, so no threshold helps.";
  }
  const std::optional<Separation> separation = separation_of(outcomes, confidences, repeated_inputs);
  if (!separation || separation->is_significant) {
    return {};
  }
  return fmt::format("On these rows, the confidence does not separate right from wrong beyond chance (AUROC {:.2f}).",
                     separation->auroc);
}

}  // namespace rhea
