// Deprecated header. compat/README.md names its replacement.
#pragma once

#include "rhea/deprecated/gradients.h"
#include "rhea/train/progress.h"
#include "rhea/train/step.h"
