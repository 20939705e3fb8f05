// Ranks that keep shards read the base from mapped files. Weights that are converted on load, as by model.quantize, come from no
// file, so one rank of each machine writes them to temporary ones, which all of its ranks map.
#pragma once

#include "rhea/pretrained/pretrained.h"

namespace rhea {

class World;

// Returns the source with such weights, which are as `shapes` loads them. The files are in `folder` until it returns, and take
// their room until the weights are freed. A collective.
Pretrained with_shared_conversions(const Pretrained& source, const Model& shapes, const World& world,
                                   const std::filesystem::path& folder);

}  // namespace rhea
