// Deprecated header. docs/upgrading.md names its replacement.
#pragma once

#include "rhea/predict/predictor.h"
