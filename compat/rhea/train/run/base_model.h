// Deprecated header. docs/upgrading.md names its replacement.
#pragma once

#include "rhea/finetune/base_model.h"
