#include "rhea/eval/confidence/calibration.h"

#include "rhea/core/json_view.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <cmath>
#include <functional>
#include <limits>

namespace rhea {
namespace {

constexpr std::array kCurveNames = {"response", "present_field", "absent_field"};
using PlattCurves = std::array<PlattCurve, kCurveNames.size()>;

std::size_t curve_of(const FieldConfidence& field) {
  return field.is_present ? 1 : 2;
}

// Log-probabilities in fp32 resolve no more than this upper limit.
double bounded_logit(double probability) {
  const double bounded = std::clamp(probability, 1e-12, 1 - 1e-6);
  return std::log(bounded / (1 - bounded));
}

double platt_value(const PlattCurve& curve, double logit) {
  return 1 / (1 + std::exp(-((curve.slope * logit) + curve.intercept)));
}

// Returns the zero of an increasing function, or the nearer bound.
double bisect(double low, double high, const std::function<double(double)>& increasing) {
  constexpr double kTolerance = 1e-5;
  while (high - low > kTolerance) {
    const double middle = (low + high) / 2;
    if (increasing(middle) > 0) {
      high = middle;
    } else {
      low = middle;
    }
  }
  return (low + high) / 2;
}

struct PlattSample {
  double logit = 0;
  bool is_right = false;
};

// Minimizes the cross entropy with Platt's (1999) smoothed targets, which keep a few examples from promising certainty, under a
// normal prior around the identity. The problem is convex, so bisection finds each slope's best intercept, and the best slope.
PlattCurve fit_platt_curve(std::span<const PlattSample> samples) {
  constexpr double kSlopeVariance = 0.25;
  constexpr double kInterceptVariance = 4;
  constexpr double kLeastSlope = 0.05;
  constexpr double kLargestParameter = 20;
  const auto right = static_cast<double>(std::ranges::count_if(samples, &PlattSample::is_right));
  const double wrong = static_cast<double>(samples.size()) - right;
  const auto gradient = [&](const PlattCurve& curve) {
    PlattCurve sum{.slope = (curve.slope - 1) / kSlopeVariance, .intercept = curve.intercept / kInterceptVariance};
    for (const PlattSample& sample : samples) {
      const double target = sample.is_right ? (right + 1) / (right + 2) : 1 / (wrong + 2);
      const double residual = platt_value(curve, sample.logit) - target;
      sum.slope += residual * sample.logit;
      sum.intercept += residual;
    }
    return sum;
  };
  const auto best_with = [&](double slope) {
    const auto derivative = [&](double intercept) { return gradient({.slope = slope, .intercept = intercept}).intercept; };
    return PlattCurve{.slope = slope, .intercept = bisect(-kLargestParameter, kLargestParameter, derivative)};
  };
  const auto derivative = [&](double slope) { return gradient(best_with(slope)).slope; };
  const PlattCurve best = best_with(bisect(kLeastSlope, kLargestParameter, derivative));
  const auto rounded = [](double value) { return static_cast<double>(std::lround(1000 * value)) / 1000; };
  return {.slope = rounded(best.slope), .intercept = rounded(best.intercept)};
}

PlattCurves fit_platt_curves(std::span<const GradedConfidence> responses, const std::function<bool(std::uint64_t)>& is_used) {
  std::array<std::vector<PlattSample>, kCurveNames.size()> samples;
  const auto add = [&samples](std::size_t curve, double raw, bool is_right) {
    if (raw > 0) {
      samples.at(curve).push_back({.logit = bounded_logit(raw), .is_right = is_right});
    }
  };
  for (const GradedConfidence& graded : responses) {
    if (!is_used(graded.example)) {
      continue;
    }
    add(0, graded.confidence.response, graded.is_right);
    for (std::size_t i = 0; i < graded.is_field_right.size(); ++i) {
      const FieldConfidence& field = graded.confidence.fields.at(i);
      add(curve_of(field), field.value, graded.is_field_right[i]);
    }
  }
  PlattCurves curves;
  std::ranges::transform(samples, curves.begin(), fit_platt_curve);
  return curves;
}

Confidence apply_platt_curves(const PlattCurves& curves, Confidence confidence) {
  if (confidence.response > 0) {
    confidence.response = platt_value(curves[0], bounded_logit(confidence.response));
  }
  for (FieldConfidence& field : confidence.fields) {
    if (field.value > 0) {
      field.value = std::max(confidence.response, platt_value(curves.at(curve_of(field)), bounded_logit(field.value)));
    }
  }
  return confidence;
}

std::string platt_curves_json(const PlattCurves& curves) {
  std::vector<std::string> members;
  members.reserve(curves.size());
  for (const auto& [slope, intercept] : curves) {
    members.push_back(fmt::format(R"("{}":{{"slope":{},"intercept":{}}})", kCurveNames.at(members.size()), slope, intercept));
  }
  return fmt::format("{{{}}}", fmt::join(members, ","));
}

PlattCurves read_platt_curves(const JsonView& json) {
  PlattCurves curves;
  std::ranges::transform(kCurveNames, curves.begin(), [&json](const char* name) {
    return PlattCurve{.slope = json[name]["slope"].number(), .intercept = json[name]["intercept"].number()};
  });
  return curves;
}

}  // namespace

Calibration Calibration::fit(std::span<const GradedConfidence> responses) {
  const auto is_complete = [](const GradedConfidence& graded) { return graded.confidence.response > 0; };
  Calibration calibration;
  calibration.examples_ = std::ranges::count_if(responses, is_complete);
  if (calibration.examples_ < kFewestCalibrationExamples) {
    return {};
  }
  calibration.curves_ = fit_platt_curves(responses, [](std::uint64_t) { return true; });
  for (std::size_t fold = 0; fold < kFolds; ++fold) {
    const auto is_in_other_fold = [fold](std::uint64_t example) { return example % kFolds != fold; };
    calibration.without_fold_.at(fold) = fit_platt_curves(responses, is_in_other_fold);
  }
  return calibration;
}

Calibration Calibration::from_json(std::string json, const std::string& model) {
  Calibration calibration;
  if (json.empty()) {
    return calibration;
  }
  const std::string place = "the calibration of " + model;
  JsonParser parser;
  const JsonView top = parser.parse(place, json);
  calibration.examples_ = top["examples"].integer(1, std::numeric_limits<std::int64_t>::max());
  calibration.curves_ = read_platt_curves(top["curves"]);
  const std::vector<JsonView> folds = top["without_fold"].items();
  if (folds.size() != kFolds) {
    top["without_fold"].refuse("expected {} entries", kFolds);
  }
  std::ranges::transform(folds, calibration.without_fold_.begin(), read_platt_curves);
  return calibration;
}

std::string Calibration::json() const {
  if (is_raw()) {
    return {};
  }
  std::array<std::string, kFolds> folds;
  std::ranges::transform(without_fold_, folds.begin(), platt_curves_json);
  return fmt::format(R"({{"examples":{},"curves":{},"without_fold":[{}]}})", examples_, platt_curves_json(curves_),
                     fmt::join(folds, ","));
}

std::string Calibration::text() const {
  return is_raw() ? "raw, and so usually too high" : fmt::format("calibrated on {} held-out examples", examples_);
}

Confidence Calibration::apply(Confidence raw) const {
  return is_raw() ? raw : apply_platt_curves(curves_, std::move(raw));
}

Confidence Calibration::apply_without(std::uint64_t example, Confidence raw) const {
  return is_raw() ? raw : apply_platt_curves(without_fold_.at(example % kFolds), std::move(raw));
}

}  // namespace rhea
