// The power laws behind model.flavor=auto. Work is a run's FLOPs, with what is bound by memory counted as FLOPs too.
//
// Up to kReferenceWork, the laws are fitted to `benchmarks/pretraining.py sweep`. Beyond it they follow published results, and
// one run at ten times that work has checked them:
//
//   width and depth  Hoffmann et al., "Training Compute-Optimal Large Language Models", 2022: 20 tokens per parameter
//   vocabulary       Tao et al., "Scaling Laws with Vocabulary", 2024
//   batch and rate   Bi et al., "DeepSeek LLM", 2024
//   weight decay     Bergsma et al., "Power Lines", 2025
#pragma once

#include <cmath>

namespace rhea::scaling {

// Has `value` at x = reference, and one exponent on each side of it.
struct PowerLaw {
  double reference = 1;
  double value = 1;
  double exponent_below = 0;
  double exponent_above = 0;

  double operator()(double x) const { return value * std::pow(x / reference, x < reference ? exponent_below : exponent_above); }
};

inline constexpr double kReferenceWork = 1e13;
inline constexpr double kCheckedWork = 10 * kReferenceWork;
inline constexpr double kReferenceWidth = 96;

// Of the work.
inline constexpr PowerLaw kWidth = {kReferenceWork, kReferenceWidth, 0.27, 0.18};
inline constexpr PowerLaw kVocabulary = {kReferenceWork, 8192, 0.25, 0.1};
inline constexpr PowerLaw kStepTokens = {kReferenceWork, 1024, 0.15, 0.4};
inline constexpr PowerLaw kTotalDecay = {kReferenceWork, 0.25, 0, 0.2};  // lr * weight_decay * steps, within one pass

// Of the width.
inline constexpr PowerLaw kLayers = {kReferenceWidth, 2.2, 0.75, 0.75};
inline constexpr PowerLaw kSequenceLength = {kReferenceWidth, 128, 0, 1};
inline constexpr PowerLaw kLearningRate = {kReferenceWidth, 0.016, -0.65, -0.65};

// Of the batch, as a multiple of kStepTokens: a factor on the learning rate.
inline constexpr PowerLaw kRateOfBatch = {1, 1, 0.3, 0.3};

// Of the passes over the corpus: a factor on kTotalDecay, which keeps the model from memorizing the text.
inline constexpr PowerLaw kDecayOfPasses = {1, 1, 0, 1.5};
inline constexpr double kMostPasses = 8;

// Of the corpus's bytes: a larger vocabulary would have too many rare tokens.
inline constexpr PowerLaw kLargestVocabulary = {1e6, 3600, 0.5, 0.5};

// Of the steps: 1 - beta1. A short run needs a short memory.
inline constexpr PowerLaw kForgetting = {500, 0.3, 0, -0.5};

}  // namespace rhea::scaling
