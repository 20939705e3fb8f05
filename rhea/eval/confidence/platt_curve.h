// Platt scaling: sigmoid(slope * logit(raw) + intercept).
#pragma once

#include <cstdint>
#include <span>

namespace rhea {

// kRobust differs from the kPlain of earlier runs in four ways:
// - A sample weighs less the more extreme its raw value is, so that a few surprises cannot flatten the curve.
// - The intercept stays near 0 unless more than a sample or two speak against that.
// - The slope is at least 1/4.
// - No odds are raised more than twentyfold. A very low raw value often means an input unlike all the samples.
enum class PlattMethod : std::uint8_t { kPlain, kRobust };

struct PlattSample {
  double raw = 0;
  bool is_right = false;
};

struct PlattCurve {
  double slope = 1;
  double intercept = 0;
};

// Returns the identity if there are no samples.
PlattCurve fit_platt_curve(std::span<const PlattSample> samples, PlattMethod method);

double apply_platt_curve(const PlattCurve& curve, double raw, PlattMethod method);

}  // namespace rhea
