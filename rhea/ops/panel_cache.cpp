#include "rhea/ops/panel_cache.h"

#include "rhea/ops/cpu/matmul/packing.h"
#include "rhea/ops/cpu/task_queue.h"
#include "rhea/ops/dora/weight_merger.h"

#include <ATen/EmptyTensor.h>
#include <ATen/Parallel.h>
#include <ATen/ops/from_blob.h>
#include <c10/core/GradMode.h>

#include <sys/mman.h>

#include <array>
#include <new>

namespace rhea::ops {
namespace {

// The panels outlive the activations between which they are made, so they stay out of the heap. Faulting in small pages would
// take as long as packing.
at::Tensor words_in_own_pages(at::IntArrayRef sizes) {
  const std::size_t bytes = sizes[0] * sizes[1] * sizeof(cpu::Word);
  void* pages = mmap(nullptr, bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
  if (pages == MAP_FAILED) {
    throw std::bad_alloc();
  }
  madvise(pages, bytes, MADV_HUGEPAGE);
  return at::from_blob(pages, sizes, [bytes](void* data) { munmap(data, bytes); }, at::kInt);
}

at::Tensor pack_panels(const Weight& weight, const PanelCache::Options& options, bool is_forward, const cpu::GemmKernel& kernel) {
  const LowRank* adapter = options.merged.get();
  const c10::NoGradGuard no_grad;
  const WeightMerger merger(weight, adapter);
  const cpu::MatrixView b = is_forward ? cpu::view_of(weight).transposed() : cpu::view_of(weight);
  const std::vector<cpu::InnerPart> parts = cpu::split_inner_dimension(kernel, b.rows);
  const std::array sizes = {at::divup(b.columns, cpu::kPanelColumns), cpu::panel_words(parts)};
  at::Tensor panels = options.keeps ? words_in_own_pages(sizes) : at::Tensor(at::detail::empty_cpu(sizes, at::kInt));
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
  if (!options_.keeps) {
    return;  // the tensor may be a layer that is gathered for a moment
  }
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
  if (!options_.keeps) {
    return pack_panels(weight, options_, is_forward, kernel);
  }
  const Key key{is_forward, &kernel, weight.tensor.const_data_ptr(), weight.rows(), weight.columns()};
  std::unique_lock lock(mutex_);
  if (kernel.format == MatmulFormat::kFloat32 || !source_.defined() || !source_.is_alias_of(weight.tensor)) {
    return {};
  }
  if (const auto found = packed_.find(key); found != packed_.end()) {
    return found->second;
  }
  lock.unlock();  // experts are packed at the same time
  const at::Tensor packed = pack_panels(weight, options_, is_forward, kernel);
  if (options_.release_source) {
    options_.release_source(weight.tensor);
  }
  lock.lock();
  return packed_.emplace(key, packed).first->second;
}

void PanelCache::forget(bool is_forward) {
  const std::scoped_lock lock(mutex_);
  std::erase_if(packed_, [is_forward](const auto& entry) { return std::get<bool>(entry.first) == is_forward; });
}

}  // namespace rhea::ops
