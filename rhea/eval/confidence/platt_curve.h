// Platt scaling: sigmoid(slope * logit(raw) + intercept).
#pragma once

#include <cstdint>
#include <span>

namespace rhea {

struct PlattSample {
  double raw = 0;
  bool is_right = false;
};

struct PlattCurve {
  double slope = 1;
  double intercept = 0;
};

// Returns the identity if there are no samples. The fit is robust in three ways:
// - A sample weighs less the more extreme its raw value is, so that a few surprises cannot flatten the curve.
// - The intercept stays near 0 unless more than a sample or two speak against that.
// - The slope is at least 1/4.
PlattCurve fit_platt_curve(std::span<const PlattSample> samples);

// With `has_ceiling`, no odds are raised more than twentyfold: a very low raw value often means an input unlike all the samples.
double apply_platt_curve(const PlattCurve& curve, double raw, bool has_ceiling);

}  // namespace rhea
