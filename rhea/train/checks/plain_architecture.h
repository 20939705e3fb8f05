// Checks that a model is the architecture as which other commands would open its checkpoints.
#pragma once

#include <string>
#include <vector>

namespace rhea {

class Model;
class ProcessGroup;
struct Layout;
struct TrainConfig;

// Returns why it is not; empty if it is. Only a model that its recipe has changed is run, beside a plain one that borrows its
// weights a layer at a time. A collective, with the same result on all ranks.
std::string difference_from_plain(const TrainConfig& config, Model& model, const Layout& layout, ProcessGroup& ranks);

// Returns the names of the trained parameters that belong neither to that architecture nor to an adapter.
std::vector<std::string> added_parameters(const TrainConfig& config, const Model& model);

}  // namespace rhea
