#include "rhea/ops/cpu/matmul/region.h"

#include <ATen/Parallel.h>
#include <ATen/record_function.h>
#include <c10/core/CPUAllocator.h>

#include <algorithm>
#include <memory>
#include <utility>

namespace rhea::ops::cpu {
namespace {

constexpr std::size_t kUsualRegionEntries = 32;  // growing the lists would be serial work

void copy_scaled_rows(const MatrixView& x, const MatrixBlock& rows, float scale, float* out) {
  const std::int64_t count = rows.rows * rows.columns;
  copy_block(x, rows, out, rows.columns);
#pragma omp simd
  for (std::int64_t i = 0; i < count; ++i) {
    out[i] *= scale;
  }
}

}  // namespace

std::int64_t workers_for(std::int64_t work) {
  constexpr std::int64_t kWorthARegion = 1 << 20;
  return work < kWorthARegion ? 1 : num_workers();
}

MatrixView MatmulRegion::view(const Weight& matrix) {
  if (!has_unit_stride(matrix.tensor)) {
    run();  // it may be a result
    return view({matrix.tensor.contiguous(), matrix.blocks});
  }
  operands_.reserve(kUsualRegionEntries);
  operands_.push_back(matrix.tensor);
  return view_of(matrix);
}

void MatmulRegion::add(int phase, std::int64_t tasks, std::int64_t work, TaskFunction task) {
  if (tasks > 0) {
    stages_.reserve(kUsualRegionEntries);
    stages_.push_back({phase, work / tasks, {.tasks = tasks, .run = std::move(task)}});
    work_ += work;
  }
}

void MatmulRegion::set_written(const MatrixView& result, int phase) {
  results_.reserve(kUsualRegionEntries);
  results_.push_back({result.data, result.at<std::uint8_t>(result.rows - 1, result.columns - 1) + 1, phase});
}

int MatmulRegion::ready(const MatrixView& x) const {
  int phase = 0;
  for (const PendingResult& result : results_) {
    if (!std::less<>()(x.data, result.begin) && std::less<>()(x.data, result.end)) {
      phase = std::max(phase, result.phase + 1);
    }
  }
  return phase;
}

std::byte* MatmulRegion::allocate(std::int64_t bytes) {
  if (bytes == 0) {
    return nullptr;
  }
  allocated_ += bytes;
  return static_cast<std::byte*>(buffers_.emplace_back(c10::GetCPUAllocator()->allocate(bytes)).get());
}

std::optional<PackedOperand> MatmulRegion::find(const PackedKey& key) const {
  for (const auto& [known, packed] : packed_) {
    if (known == key) {
      return packed;
    }
  }
  return std::nullopt;
}

void MatmulRegion::reserve_scratch(std::int64_t bytes) {
  scratch_bytes_ = std::max(scratch_bytes_, bytes);
}

// Orders each phase from its longest tasks to its shortest, so that the threads end it together.
std::vector<Stage> MatmulRegion::take_stages() {
  std::ranges::sort(stages_, {}, [](const PendingStage& pending) { return std::pair(pending.phase, -pending.work_per_task); });
  std::vector<Stage> stages;
  stages.reserve(stages_.size());
  int phase = -1;
  for (PendingStage& pending : stages_) {
    pending.stage.waits = std::exchange(phase, pending.phase) != pending.phase;
    stages.push_back(std::move(pending.stage));
  }
  stages_.clear();
  return stages;
}

void MatmulRegion::run() {
  RECORD_FUNCTION("rhea::gemm", c10::ArrayRef<const c10::IValue>());  // for traces
  const std::int64_t workers = workers_for(work_);
  scratch_ = allocate(workers * scratch_bytes_);
  if (workers == 1) {
    run_inline(take_stages());
  } else {
    run_stages(take_stages());
  }
  results_.clear();
  packed_.clear();
  buffers_.clear();
  allocated_ = 0;
  work_ = 0;
  scratch_bytes_ = 0;
}

void add_scaled_copy(MatmulRegion& region, const MatrixView& x, float scale, const MatrixView& result) {
  constexpr std::int64_t kValuesPerTask = 4096;
  const std::int64_t multiple = x.is_transposed ? 16 : 1;
  const std::int64_t step = at::divup(kValuesPerTask, x.columns * multiple) * multiple;
  const int phase = region.ready(x);
  region.add(phase, at::divup(x.rows, step), x.rows * x.columns * kPackingWork, [=](std::int64_t task, int /*worker*/) {
    const MatrixBlock rows{task * step, std::min(step, x.rows - (task * step)), 0, x.columns};
    if (result.type == GgmlType::kF32) {
      copy_scaled_rows(x, rows, scale, result.at<float>(rows.row, 0));
      return;
    }
    const auto wide = std::make_unique_for_overwrite<float[]>(rows.rows * rows.columns);
    copy_scaled_rows(x, rows, scale, wide.get());
    round_to_bfloat16(wide.get(), rows.rows * rows.columns, result.at<at::BFloat16>(rows.row, 0));
  });
  region.set_written(result, phase);
}

}  // namespace rhea::ops::cpu
