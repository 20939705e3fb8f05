// Deprecated header. docs/upgrading.md names its replacement.
#pragma once

#include "rhea/data/files/find_sources.h"
