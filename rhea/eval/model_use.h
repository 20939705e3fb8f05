// A calibration holds only for the prompts and the decoding that it was fitted on. Every command asks here.
#pragma once

#include "rhea/config/dataset_config.h"

namespace rhea {

// How a command asks a model. An empty setting stands for the model's own.
struct ModelUse {
  std::string system_prompt = {};
  std::string chat_template = {};
  std::string chat_template_kwargs = {};
  std::string tools = {};
  std::string prompt_template = {};
  bool has_other_inputs = false;    // such as other columns, or several messages
  bool has_own_constraint = false;  // such as a schema
  bool constrains_copies = true;
  bool is_greedy = true;
};

// Takes the dataset of a Description.
bool calibration_holds(const DatasetConfig& trained, const ModelUse& use);

}  // namespace rhea
