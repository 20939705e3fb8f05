#include "rhea/train/objectives/objective.h"

namespace rhea {

std::vector<std::int64_t> count_labels(std::span<const Microbatch> microbatches, ProcessGroup& ranks) {
  return count_items(Objective(), microbatches, ranks);
}

}  // namespace rhea
