// The table of model families. A row names the function, in a file of this folder, that describes the family.
#include "rhea/pretrained/family.h"

// The first row whose `matches` or `gguf.claims` accepts a model wins, so a family precedes the simpler ones that it extends.
// clang-format off
#define RHEA_FAMILIES(ROW) \
  ROW(gpt2_family) \
  ROW(deepseek_v3_family) \
  ROW(deepseek_v2_family) \
  ROW(glm4_moe_lite_family) \
  ROW(glm4_moe_family) \
  ROW(gpt_oss_family) \
  ROW(qwen3_5_moe_family) \
  ROW(qwen3_next_family) \
  ROW(lfm2_moe_family) \
  ROW(granite_moe_family) \
  ROW(mixtral_family) \
  ROW(olmoe_family) \
  ROW(qwen3_moe_family) \
  ROW(qwen3_5_family) \
  ROW(lfm2_family) \
  ROW(gemma4_family) \
  ROW(gemma4_unified_family) \
  ROW(ministral3_family) \
  ROW(granite_family) \
  ROW(granite4_family) \
  ROW(gemma3_family) \
  ROW(olmo3_family) \
  ROW(olmo2_family) \
  ROW(qwen3_family) \
  ROW(phi3_family) \
  ROW(smollm3_family) \
  ROW(qwen2_family) \
  ROW(qwen2_5_vl_family) \
  ROW(qwen3_vl_family) \
  ROW(ministral_family) \
  ROW(mistral_family) \
  ROW(llama_family)
// clang-format on

namespace rhea {

#define RHEA_DECLARE_FAMILY(function) Family function();
RHEA_FAMILIES(RHEA_DECLARE_FAMILY)

std::span<const Family> all_families() {
#define RHEA_DESCRIBE_FAMILY(function) function(),
  static const std::vector<Family> families = {RHEA_FAMILIES(RHEA_DESCRIBE_FAMILY)};
  return families;
}

}  // namespace rhea
