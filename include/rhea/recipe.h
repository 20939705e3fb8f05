// Everything that a training recipe uses: configs, builders, the steps of the loop and its bookkeeping.
#pragma once

#include "rhea/config/finetune_config.h"
#include "rhea/config/parse.h"
#include "rhea/config/pretrain_config.h"
#include "rhea/core/log.h"
#include "rhea/core/stop_signal.h"
#include "rhea/finetune/base_model.h"
#include "rhea/finetune/plan/finetune_plan.h"
#include "rhea/finetune/prepare_model.h"
#include "rhea/finetune/selection/held_out_evaluator.h"
#include "rhea/finetune/tuned_defaults.h"
#include "rhea/peft/dropout.h"
#include "rhea/pretrained/architecture.h"
#include "rhea/train/build.h"
#include "rhea/train/gradients.h"
#include "rhea/train/memory/memory_check.h"
#include "rhea/train/program.h"
#include "rhea/train/run/bookkeeping.h"
#include "rhea/train/run/prepare_model.h"
#include "rhea/train/run_folder.h"
#include "rhea/train/sample.h"
#include "rhea/train/step.h"
#include "rhea/train/validate.h"

// at::NoGradGuard, and operators such as `0.5 * tensor`.
#include <ATen/core/grad_mode.h>
#include "rhea/tensor_operators.h"
