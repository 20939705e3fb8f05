#include "rhea/models/write_back.h"

#include "rhea/core/error.h"

#include <ATen/ops/where.h>

namespace rhea {
namespace {

// Lives with `tensor`, so that kept() finds it.
struct GatheredVersions : c10::BackendMeta {
  bool is_unsharded = false;
  std::int64_t of_tensor = 0;
  std::int64_t of_shard = 0;
};

// Returns null if the matrix has never been gathered.
GatheredVersions* versions_of(const Parameter& parameter) {
  return dynamic_cast<GatheredVersions*>(parameter.tensor.unsafeGetTensorImpl()->get_backend_meta());
}

}  // namespace

void note_gather(const Parameter& parameter) {
  if (versions_of(parameter) == nullptr) {
    parameter.tensor.unsafeGetTensorImpl()->set_backend_meta(c10::make_intrusive<GatheredVersions>());
  }
  versions_of(parameter)->of_shard = parameter.shard._version();
}

void note_unsharded(const Parameter& parameter, bool is_unsharded) {
  if (GatheredVersions* versions = versions_of(parameter)) {
    versions->is_unsharded = is_unsharded;
    versions->of_tensor = parameter.tensor._version();
  }
}

// The matrix may have fewer bits than its shard, whose elements therefore change only where they were written.
void write_back(const Parameter& parameter) {
  GatheredVersions* versions = parameter.has_master_shard() ? versions_of(parameter) : nullptr;
  if (versions == nullptr || !versions->is_unsharded || parameter.tensor._version() == versions->of_tensor) {
    return;
  }
  if (has_shard_changed_since_gather(parameter)) {
    fail_usage("the recipe has changed both `tensor` and kept() of {}, which are copies under FSDP. Use load_parameter()",
               parameter.name);
  }
  const at::Tensor shard = parameter.shard.detach();
  const at::Tensor written = parameter.tensor.detach().narrow(0, parameter.first_row, shard.size(0));
  shard.copy_(at::where(written.eq(shard.to(written.scalar_type())), shard, written));
  versions->of_tensor = parameter.tensor._version();
  versions->of_shard = parameter.shard._version();
}

bool has_shard_changed_since_gather(const Parameter& parameter) {
  const GatheredVersions* versions = parameter.has_master_shard() ? versions_of(parameter) : nullptr;
  return versions != nullptr && parameter.shard._version() != versions->of_shard;
}

}  // namespace rhea
