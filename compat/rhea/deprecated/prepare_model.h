// Declarations that have moved out of rhea/train/run/prepare_model.h, which includes this header.
#pragma once

#include "rhea/finetune/prepare_model.h"
