// Deprecated header. compat/README.md names its replacement.
#pragma once

#include "rhea/config/table_schema.h"
