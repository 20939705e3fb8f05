#include "rhea/eval/model_use.h"

#include "rhea/data/table/table_dataset.h"

namespace rhea {

bool calibration_holds(const DatasetConfig& trained, const ModelUse& use) {
  const auto keeps = [](const std::string& given, const std::string& own) { return given.empty() || given == own; };
  const bool has_same_prompts = !use.has_other_inputs && keeps(use.system_prompt, trained.system_prompt) &&
                                keeps(use.chat_template, trained.chat_template) &&
                                keeps(use.chat_template_kwargs, trained.chat_template_kwargs) &&
                                keeps(use.tools, trained.tools) && keeps(use.prompt_template, trained.prompt_template);
  const bool frees_copies = !use.constrains_copies && !constrained_copies(trained).empty();
  return has_same_prompts && use.is_greedy && !use.has_own_constraint && !frees_copies;
}

}  // namespace rhea
