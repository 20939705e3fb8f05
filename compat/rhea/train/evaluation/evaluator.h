// Deprecated header. compat/README.md names its replacement.
#pragma once

#include "rhea/config/eval_config.h"
#include "rhea/eval/scores/results.h"
#include "rhea/train/evaluation/eval_history.h"
#include "rhea/train/evaluation/extra_scores.h"
#include "rhea/train/run/released_evaluator.h"
