// config.json of published models, as transformers 4 and 5 write it, and what Rhea's models are built from.
#pragma once

#include "rhea/core/json_view.h"
#include "rhea/pretrained/family.h"

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace rhea {

// Keys that are left out have the values that the family has in transformers. Keys that transformers ignores are ignored. Throws
// Error for a family that Rhea lacks, and for a value with which transformers would compute something else.
ModelArgs read_config(const JsonView& config);

// Returns the family that model_type names; for a multimodal model, that of its text_config. Throws Error if there is none.
const Family& family_of_config(const JsonView& config);

// Returns the first of export_candidates() whose config.json can describe this model; null if there is none.
const Family* describing_family(const ModelArgs& args, std::string_view stored);

// The text of a config.json for a model that came from elsewhere. `dtype`: "bfloat16" and the like. `family`: Pretrained::family.
// Throws Error if no published family computes what this model does.
std::string write_config(const ModelArgs& args, std::string_view dtype, const std::vector<std::int32_t>& end_tokens,
                         std::string_view family = {});

}  // namespace rhea
