// Finds the number that a text gives as its answer.
#pragma once

#include "rhea/eval/matching/exact_number.h"

#include <optional>
#include <string_view>

namespace rhea {

struct FinalNumber {
  ExactNumber value;
  bool is_marked = false;  // by \boxed{}, ####, <answer> or "the answer is"
  bool is_alone = false;   // the text has no words and no other number
};

// Returns the number that is marked last as the answer, else the last number. Returns nothing if that is only a piece of an
// expression, such as 9-4, 3:45, 2^{10}, 2\pi or (3, 4). Units, currencies and percent signs are ignored.
std::optional<FinalNumber> final_number(std::string_view text, bool prefers_comma = false);

}  // namespace rhea
