// Keeps a guess about a column from forbidding what the model is trained to write.
#pragma once

#include "rhea/eval/constraints/forbidden_answers.h"

namespace rhea {

// Spells the table's labels as the tokenizer does, and drops each guessed constraint that forbids a training answer. Logs those,
// and warns of the answers that stay forbidden. The responses keep their layout.
void fit_constraints(TableSpec& table, const VisitRows& training, AnswerChecker& checker);

}  // namespace rhea
