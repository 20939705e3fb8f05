#include "rhea/ops/panel_cache.h"

#include "rhea/ops/cpu/matmul/packing.h"
#include "rhea/ops/cpu/task_queue.h"
#include "rhea/ops/dora/weight_merger.h"

#include <ATen/EmptyTensor.h>
#include <ATen/Parallel.h>
#include <c10/core/GradMode.h>

#include <sys/mman.h>

#include <bit>

namespace rhea::ops {
namespace {

// Faulting in small pages would take as long as packing.
void prefer_huge_pages(const at::Tensor& bytes) {
  constexpr std::uintptr_t kHugePage = 2 << 20;
  const auto begin = std::bit_cast<std::uintptr_t>(bytes.const_data_ptr());
  const std::uintptr_t first = (begin + kHugePage - 1) / kHugePage * kHugePage;
  if (const std::uintptr_t end = (begin + bytes.nbytes()) / kHugePage * kHugePage; first < end) {
    madvise(std::bit_cast<void*>(first), end - first, MADV_HUGEPAGE);
  }
}

at::Tensor pack_panels(const Weight& weight, const LowRank* adapter, bool is_forward, const cpu::GemmKernel& kernel) {
  const c10::NoGradGuard no_grad;
  const WeightMerger merger(weight, adapter);
  const cpu::MatrixView b = is_forward ? cpu::view_of(weight).transposed() : cpu::view_of(weight);
  const std::vector<cpu::InnerPart> parts = cpu::split_inner_dimension(kernel, b.rows);
  at::Tensor panels = at::detail::empty_cpu({at::divup(b.columns, cpu::kPanelColumns), cpu::panel_words(parts)}, at::kInt);
  prefer_huge_pages(panels);
  cpu::run_tasks(panels.size(0), [&](std::int64_t panel, int /*worker*/) {
    const std::int64_t column = panel * cpu::kPanelColumns;
    const std::int64_t columns = std::min(cpu::kPanelColumns, b.columns - column);
    const at::Tensor merged = adapter != nullptr ? merger.rows(column, columns) : at::Tensor();
    const cpu::MatrixView source = merged.defined() ? cpu::view_of(merged).transposed() : b;
    cpu::Word* out = static_cast<cpu::Word*>(panels.mutable_data_ptr()) + (panel * panels.size(1));
    for (const cpu::InnerPart& part : parts) {
      cpu::pack_panel(part, source, merged.defined() ? 0 : column, columns, /*rounds=*/false, out + part.panel_offset);
    }
  });
  return panels;
}

}  // namespace

void PanelCache::follow(const at::Tensor& source) {
  const LowRank* adapter = options_.merged.get();
  const std::int64_t version = source._version() + (adapter != nullptr ? adapter->down._version() + adapter->up._version() : 0);
  const std::scoped_lock lock(mutex_);
  if (!source_.defined() || !source_.is_alias_of(source) || version != version_) {
    packed_.clear();
    source_ = source.variable_data();
    version_ = version;
  }
}

at::Tensor PanelCache::panels(const Weight& weight, bool is_forward, const cpu::GemmKernel& kernel) {
  const Key key{is_forward, &kernel, weight.tensor.const_data_ptr(), weight.rows(), weight.columns()};
  std::unique_lock lock(mutex_);
  if (kernel.format == MatmulFormat::kFloat32 || !source_.defined() || !source_.is_alias_of(weight.tensor)) {
    return {};
  }
  if (const auto found = packed_.find(key); found != packed_.end()) {
    return found->second;
  }
  lock.unlock();  // experts are packed at the same time
  at::Tensor packed = pack_panels(weight, options_.merged.get(), is_forward, kernel);
  if (options_.keeps) {
    if (options_.release_source) {
      options_.release_source(weight.tensor);
    }
    lock.lock();
    packed_.emplace(key, packed);
  }
  return packed;
}

void PanelCache::forget_forward() {
  const std::scoped_lock lock(mutex_);
  std::erase_if(packed_, [](const auto& entry) { return std::get<bool>(entry.first); });
}

}  // namespace rhea::ops
