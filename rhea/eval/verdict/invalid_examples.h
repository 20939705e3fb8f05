// Some examples cannot show a gain: those that the model was trained on, and those on which a model got no fair score.
#pragma once

#include "rhea/eval/verdict/verdict.h"

namespace rhea {

// Adds a finding for each such group. It is a doubt unless the gain holds on the other examples. Training data in more than a
// fifth of the examples is always one.
void add_invalid_examples(const Scoreboard& board, Verdict& verdict);

}  // namespace rhea
