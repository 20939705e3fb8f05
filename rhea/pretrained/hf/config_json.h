// config.json of published models, as transformers 4 and 5 write it, and what Rhea's models are built from.
#pragma once

#include "rhea/core/json_view.h"
#include "rhea/models/build_model.h"

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace rhea {

// Keys that are left out have the values that the family has in transformers. Throws Error for a family, a key or a value that
// Rhea does not know: nothing that changes the model's results is passed over.
ModelArgs read_config(const JsonView& config);

// What a Hugging Face folder has taken off the norms' weights of such a model; GGUF files have not.
double published_norm_offset(const DecoderArgs& args);

// The text of a config.json for a model that came from elsewhere. `dtype`: "bfloat16" and the like. Throws Error if no published
// family computes what this model does.
std::string write_config(const ModelArgs& args, std::string_view dtype, const std::vector<std::int32_t>& end_tokens);

}  // namespace rhea
