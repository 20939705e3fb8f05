// Deprecated header. docs/upgrading.md names its replacement.
#pragma once

#include "rhea/data/readers/record_formats.h"
