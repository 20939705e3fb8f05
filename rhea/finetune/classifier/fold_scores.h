// Scores a classifier by its folds, through the common verdict.
#pragma once

#include "rhea/eval/scores/results.h"
#include "rhea/finetune/classifier/classifier_plan.h"

namespace rhea {

// Grades each row's prediction by the fit without its fold. Copying the nearest example and the overlap count only the other
// folds. The base is asked on a sample, since all rows would take it longer than the whole run. Throws Stopped if a signal came.
Results score_folds(const ClassifierRun::Parts& run, const FittedHead& head);

}  // namespace rhea
