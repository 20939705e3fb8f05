// Checks that a model is the architecture as which other commands would open its checkpoints.
#pragma once

#include <filesystem>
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

// Returns the text of kCustomProbeName for this model; empty if it does not run outside training. A collective.
std::string custom_probe(Model& model, const Layout& layout);

// For a model that has just loaded another run's checkpoint. Throws UsageError if that holds a custom model and this is a plain
// one, and warns if it is another custom model. A collective.
void require_own_architecture(const std::filesystem::path& checkpoint, const TrainConfig& config, Model& model,
                              const Layout& layout, ProcessGroup& ranks);

// Returns the names of the trained parameters that belong neither to that architecture nor to an adapter.
std::vector<std::string> added_parameters(const TrainConfig& config, const Model& model);

}  // namespace rhea
