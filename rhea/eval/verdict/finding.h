// What a measure or a check has to say beside the main score.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace rhea {

// The worst comes first. Harm: something got worse. Doubt: the main score may not mean what it seems to. Both rule out a plain
// "better", and a note does not.
enum class FindingLevel : std::uint8_t { kHarm, kDoubt, kNote };

// Within a level, the more important kind comes first.
enum class FindingKind : std::uint8_t {
  kForgetting,
  kParentTask,
  kMixedInTexts,
  kWorseMeasure,
  kOverlap,
  kPredictedReferences,
  kPictures,
  kResolution,
  kSeeds,
  kTrivialBaseline,
  kUnanswered,
  kWording,
  kBetterMeasure,
  kNotMeasured
};

std::string_view name_of(FindingLevel level);
std::string_view name_of(FindingKind kind);

struct Finding {
  FindingKind kind = FindingKind::kNotMeasured;
  FindingLevel level = FindingLevel::kDoubt;
  std::string text = {};  // in plain words, without the last full stop
};

}  // namespace rhea
