#include "rhea/config/spec/own_settings.h"

#include "rhea/config/run_config.h"
#include "rhea/config/train_config.h"

#include <fmt/format.h>

namespace rhea {

std::string describe_own_settings(const TrainConfig& config) {
  const KeyTable declared = keys_of(config);
  std::string lines;
  for (const Setting& setting : config.job.invocation.settings) {
    const bool is_learned = setting.affects == Affects::kTraining || setting.affects == Affects::kLength;
    const bool is_path = setting.value.starts_with("\"/") || setting.value.starts_with("[\"/");
    if (is_learned && !is_path && !declared.has_key(setting.name)) {
      lines += fmt::format("{} = {}\n", setting.name, setting.value);
    }
  }
  return lines;
}

}  // namespace rhea
