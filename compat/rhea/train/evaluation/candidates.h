// Deprecated header. compat/README.md names its replacement.
#pragma once

#include "rhea/eval/candidates.h"
