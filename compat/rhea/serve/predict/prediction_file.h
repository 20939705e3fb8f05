// Deprecated header. docs/upgrading.md names its replacement.
#pragma once

#include "rhea/predict/prediction_file.h"
