// Tells a change of Rhea's reader from a change of the user's data.
#pragma once

#include <filesystem>

namespace rhea {

struct TrainConfig;

// Tells whether other tokens than this checkpoint's can only come from the reader: it has changed since, while the settings are
// the same, and no file of the data or its templates is newer than the checkpoint.
bool is_read_differently(const std::filesystem::path& checkpoint, const TrainConfig& config);

}  // namespace rhea
