// Released programs get the training and evaluation configs through rhea/eval/tasks/task.h, which includes this header.
#pragma once

#include "rhea/config/eval_config.h"
