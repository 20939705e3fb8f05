// Whether the files of a run will fit on its disk: before hours of training, not after them.
#pragma once

namespace rhea {

class World;
struct Layout;
struct Snapshot;
struct TrainConfig;
struct TrainingState;

// Throws UsageError if not even one checkpoint fits, and warns if the checkpoints that are kept and the results may not. `text`
// has the files that each checkpoint holds beside its tensors. A collective.
void check_disk_space(const TrainConfig& config, const TrainingState& state, const Layout& layout, const World& world,
                      const Snapshot& text);

}  // namespace rhea
