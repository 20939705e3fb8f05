// Rotary positions as config.json describes them.
#pragma once

#include "rhea/core/json_view.h"
#include "rhea/ops/rotary_embedding.h"

#include <nlohmann/json_fwd.hpp>

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

namespace rhea {

// What holds where the parameters do not say otherwise.
struct RopeDefaults {
  double theta = 10000;
  double rotated_part = 1;  // of a head
  std::int64_t head_dim = 0;
  std::int64_t max_positions = 0;
  std::int64_t original_max_positions = 0;  // 0: those of the parameters, else max_positions
};

// `parameters`: the object under "rope_parameters" (transformers 5) or "rope_scaling" (4). Throws Error for a type of scaling
// that is not supported.
ops::RopeOptions read_rope(const std::optional<JsonView>& parameters, const RopeDefaults& defaults);

// The object, or null for positions without scaling. Theta and the rotated part are written beside it.
nlohmann::ordered_json write_rope_scaling(const ops::RopeOptions& rope);

// Returns "rope_parameters" of transformers 5: the scaling with theta.
nlohmann::ordered_json write_rope_parameters(const ops::RopeOptions& rope);

}  // namespace rhea
