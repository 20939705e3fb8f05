// Words the error for a folder that holds the run of another model.
#pragma once

#include <string>
#include <string_view>

namespace rhea {

struct TrainConfig;

// Describes the keys of [model] and [adapter] that differ, or returns `otherwise` if none does.
std::string changes_of_model(const TrainConfig& before, const TrainConfig& now, std::string_view otherwise);

}  // namespace rhea
