// Some examples cannot show a gain: those that give their answer away, and those on which a model got no fair score.
#pragma once

#include "rhea/eval/verdict/verdict.h"

namespace rhea {

// Adds a finding for each such group. The largest is a doubt, unless the gain holds without all of them. A group of more than a
// fifth of the examples is always one, if it inflates the score or there is no gain.
void add_invalid_examples(const Scoreboard& board, Verdict& verdict);

}  // namespace rhea
