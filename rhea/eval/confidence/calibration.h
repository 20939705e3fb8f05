// Turns raw confidences into probabilities of being right, by the curves of platt_curve.h.
#pragma once

#include "rhea/eval/confidence/confidence.h"
#include "rhea/eval/confidence/platt_curve.h"

#include <array>
#include <cstdint>
#include <map>

namespace rhea {

// With fewer examples, the standard error of their accuracy is as large as the usual error of raw confidences.
inline constexpr std::int64_t kFewestCalibrationExamples = 30;

struct GradedConfidence {
  Confidence confidence;
  bool is_right = false;
  std::vector<bool> is_field_right = {};  // for each of confidence.fields
  std::uint64_t example = 0;              // a hash, which decides the fold
};

// The confidences that share a curve.
template <class T>
struct ConfidenceGroups {
  T response = {};
  T present_field = {};  // that is not among `fields`
  T absent_field = {};
  std::map<std::string, T> fields = {};  // where present, so that a field that is always wrong does not lower the others
};

using PlattCurves = ConfidenceGroups<PlattCurve>;

class Calibration {
 public:
  Calibration() = default;  // is raw
  // Fits greedy responses to held-out examples. The result is raw if they are too few.
  static Calibration fit(std::span<const GradedConfidence> responses);
  // Reads a json(), such as Description::calibration. Throws Error naming `model` if it is malformed.
  static Calibration from_json(std::string json, const std::string& model);

  [[nodiscard]] std::string json() const;  // empty if it is raw
  [[nodiscard]] bool is_raw() const { return examples_ == 0; }
  [[nodiscard]] std::int64_t examples() const { return examples_; }
  // Returns "calibrated on 100 held-out examples", or that the confidence is raw.
  [[nodiscard]] std::string text() const;

  // Keeps the order of responses, and a confidence of 0. No other field is less sure than its response.
  [[nodiscard]] Confidence apply(Confidence raw) const;
  // Does the same with curves that were fitted without this example's fold (cross-fitting).
  [[nodiscard]] Confidence apply_without(std::uint64_t example, Confidence raw) const;

 private:
  static constexpr std::size_t kFolds = 5;

  std::int64_t examples_ = 0;
  bool has_ceiling_ = true;  // stored as "robust"
  PlattCurves curves_;
  std::array<PlattCurves, kFolds> without_fold_;
};

}  // namespace rhea
