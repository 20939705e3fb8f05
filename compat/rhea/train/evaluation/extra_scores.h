// Deprecated header. docs/upgrading.md names its replacement.
#pragma once

#include "rhea/finetune/selection/extra_scores.h"
