// Deprecated header. compat/README.md names its replacement.
#pragma once

#include "rhea/finetune/base_model.h"
