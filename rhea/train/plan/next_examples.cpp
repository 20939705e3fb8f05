// Looks at the indices that the loader has prepared for the next step.
#include "rhea/core/error.h"
#include "rhea/data/loader/data_loader.h"
#include "rhea/train/plan/indexed_plan.h"

#include <ATen/ops/empty.h>

#include <algorithm>

namespace rhea {

at::Tensor next_example_indices(RunContext& run) {
  DataLoader& loader = run.state.loader;
  if (std::ranges::none_of(loader.corpora(), &TokenCorpus::holds_indices)) {
    fail_usage("next_example_indices: this run reads tokens, which its loader prefetches. It needs a run on indexed examples");
  }
  const std::vector<std::int64_t> documents = loader.next_documents();
  at::Tensor indices = at::empty({std::ssize(documents)}, at::kLong);
  std::ranges::copy(documents, indices.mutable_data_ptr<std::int64_t>());
  return indices;
}

}  // namespace rhea
