// What replicas compare before they train together: settings, and inputs identified by content.
#pragma once

#include "rhea/ft/lighthouse/quorum.h"

#include <filesystem>
#include <string>
#include <vector>

namespace rhea {

class World;
struct Layout;
struct TrainingState;

// Returns lines to append to ReplicaOptions::settings: hashes of the tokenizer in this folder, the dataset and the current
// weights, if `compares_weights`. Collective over the ranks of one replica.
std::string describe_inputs(const std::filesystem::path& tokenizer, const TrainingState& state, const World& world,
                            const Layout& layout, bool compares_weights);

// Compares the members with the majority of `leaders`, the members at the latest step. Throws UsageError if `own_settings`
// differ or there is no majority, and Error if another member has to leave first.
void require_same_inputs(const std::string& own_settings, const std::vector<const ft::Member*>& leaders,
                         const std::vector<ft::Member>& members);

// Lists what differs between two handshakes; empty if the replicas may train together.
std::string settings_conflicts(const std::string& own, const std::string& other);

// Returns what the lighthouse knows a job by. It does not depend on the step that a replica starts from.
std::uint64_t job_hash(const std::string& handshake);

// Throws UsageError, since a restart would not help a replica that has missed the end of its job.
[[noreturn]] void fail_as_late(std::int64_t last_step);

}  // namespace rhea
