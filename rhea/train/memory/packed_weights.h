// Decides whether a fine-tune on a CPU keeps its frozen weights packed (ops/panel_cache.h), and what that adds to its plan.
#pragma once

#include <cstdint>

namespace rhea {

class Model;

// Gives each frozen, unquantized matrix with an integer format a cache, if all of them add at most `spare_bytes`.
void keep_weights_packed(Model& model, double spare_bytes);

// Empties the caches, to make room for something else. They fill again if training continues.
void free_packed_weights(const Model& model);

// Returns what those caches add to the stored weights. A matrix's mapped pages are given up after each pass has packed it.
std::int64_t added_by_packed_weights(const Model& model);

}  // namespace rhea
