#pragma once

namespace rhea {

// In the folder of a fine-tune whose recipe has added parameters. Its checkpoints have them too, but they are no part of the
// model.
inline constexpr const char* kAddedParametersName = "recipe_parameters.safetensors";
inline constexpr const char* kNewAddedParametersName = "recipe_parameters.safetensors.tmp";  // until the results are replaced

}  // namespace rhea
