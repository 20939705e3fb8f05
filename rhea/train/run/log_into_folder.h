#pragma once

namespace rhea {

struct TrainConfig;

// Writes the log and the command's outcome into the run's folder from now on.
void log_into_folder(const TrainConfig& config);

}  // namespace rhea
