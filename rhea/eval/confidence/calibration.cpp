#include "rhea/eval/confidence/calibration.h"

#include "rhea/core/json_text.h"
#include "rhea/core/json_view.h"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <functional>
#include <limits>

namespace rhea {
namespace {

// Takes curves or their samples.
auto& group_of(auto& groups, const FieldConfidence& field) {
  if (!field.is_present) {
    return groups.absent_field;
  }
  const auto own = groups.fields.find(field.name);
  return own != groups.fields.end() ? own->second : groups.present_field;
}

using SampleGroups = ConfidenceGroups<std::vector<PlattSample>>;

// Gives a group to each field that is present often enough.
SampleGroups groups_by_field(std::span<const GradedConfidence> responses) {
  SampleGroups groups;
  std::map<std::string, std::int64_t> counts;
  for (const GradedConfidence& graded : responses) {
    for (const FieldConfidence& field : graded.confidence.fields) {
      if (field.is_present && ++counts[field.name] == kFewestCalibrationExamples) {
        groups.fields.try_emplace(field.name);
      }
    }
  }
  return groups;
}

void add_samples(const GradedConfidence& graded, SampleGroups& groups) {
  if (graded.confidence.response > 0) {
    groups.response.push_back({.raw = graded.confidence.response, .is_right = graded.is_right});
  }
  for (std::size_t i = 0; i < graded.is_field_right.size(); ++i) {
    if (const FieldConfidence& field = graded.confidence.fields.at(i); field.value > 0) {
      group_of(groups, field).push_back({.raw = field.value, .is_right = graded.is_field_right[i]});
    }
  }
}

PlattCurves fit_platt_curves(std::span<const GradedConfidence> responses, const std::function<bool(std::uint64_t)>& is_used) {
  SampleGroups groups = groups_by_field(responses);
  for (const GradedConfidence& graded : responses) {
    if (is_used(graded.example)) {
      add_samples(graded, groups);
    }
  }
  PlattCurves curves{.response = fit_platt_curve(groups.response),
                     .present_field = fit_platt_curve(groups.present_field),
                     .absent_field = fit_platt_curve(groups.absent_field)};
  for (const auto& [name, samples] : groups.fields) {
    curves.fields[name] = fit_platt_curve(samples);
  }
  return curves;
}

Confidence apply_platt_curves(const PlattCurves& curves, bool has_ceiling, Confidence confidence) {
  if (confidence.response > 0) {
    confidence.response = apply_platt_curve(curves.response, confidence.response, has_ceiling);
  }
  for (FieldConfidence& field : confidence.fields) {
    if (field.value > 0) {
      field.value = std::max(confidence.response, apply_platt_curve(group_of(curves, field), field.value, has_ceiling));
    }
  }
  return confidence;
}

nlohmann::ordered_json platt_curves_json(const PlattCurves& curves) {
  const auto of = [](const PlattCurve& curve) -> nlohmann::ordered_json {
    return {{"slope", curve.slope}, {"intercept", curve.intercept}};
  };
  nlohmann::ordered_json json = {
      {"response", of(curves.response)}, {"present_field", of(curves.present_field)}, {"absent_field", of(curves.absent_field)}};
  for (const auto& [name, curve] : curves.fields) {
    json["fields"][name] = of(curve);
  }
  return json;
}

PlattCurves read_platt_curves(const JsonView& json) {
  const auto read = [](const JsonView& curve) {
    return PlattCurve{.slope = curve["slope"].number(), .intercept = curve["intercept"].number()};
  };
  PlattCurves curves{.response = read(json["response"]),
                     .present_field = read(json["present_field"]),
                     .absent_field = read(json["absent_field"])};
  if (const std::optional<JsonView> fields = json.find("fields")) {
    for (const auto& name : fields->names()) {
      curves.fields.emplace(name, read((*fields)[name]));
    }
  }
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
  calibration.has_ceiling_ = top.boolean("robust", false);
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
  nlohmann::ordered_json json = {{"examples", examples_}, {"curves", platt_curves_json(curves_)}};
  std::ranges::transform(without_fold_, std::back_inserter(json["without_fold"]), platt_curves_json);
  json["robust"] = has_ceiling_;
  return dump_json(json, kNoIndent, InvalidUtf8::kReplace);
}

std::string Calibration::text() const {
  return is_raw() ? "raw, and so usually too high" : fmt::format("calibrated on {} held-out examples", examples_);
}

Confidence Calibration::apply(Confidence raw) const {
  return is_raw() ? raw : apply_platt_curves(curves_, has_ceiling_, std::move(raw));
}

Confidence Calibration::apply_without(std::uint64_t example, Confidence raw) const {
  return is_raw() ? raw : apply_platt_curves(without_fold_.at(example % kFolds), has_ceiling_, std::move(raw));
}

}  // namespace rhea
