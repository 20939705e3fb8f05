// Former includes of rhea/config/eval_config.h, which includes this header.
#pragma once

#include "rhea/config/train_config.h"
