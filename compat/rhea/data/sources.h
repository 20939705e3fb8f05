// Deprecated header. compat/README.md names its replacement.
#pragma once

#include "rhea/data/files/find_sources.h"
