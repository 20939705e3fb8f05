// Deprecated header. docs/upgrading.md names its replacement.
#pragma once

#include "rhea/finetune/grpo/policy_gradients.h"
