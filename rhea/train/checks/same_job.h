// Checks that all ranks were started with the same settings and inputs. All functions are collectives.
#pragma once

#include <string>

namespace rhea {

class World;
struct TrainConfig;

// Throws UsageError, which names the difference, unless all ranks pass the same "name = value" lines. A rank other than the first
// may abstain with an empty text.
void require_same_on_all_ranks(const World& world, const std::string& lines);

// Compares all settings that shape the result or the order of collectives, but no paths.
void require_same_settings(const TrainConfig& config, const World& world);

// Compares only what decides how a run is mirrored.
void require_same_checkpoints(const TrainConfig& config, const World& world);

}  // namespace rhea
