#include "rhea/ops/cpu/matmul/tiling.h"

#include <ATen/Parallel.h>

#include <algorithm>

namespace rhea::ops::cpu {

Tiling::Tiling(std::int64_t first_row, std::int64_t rows, std::int64_t columns, const TileShape& shape, std::int64_t workers)
    : whole_{first_row, rows, 0, columns}, shape_(shape) {
  constexpr std::int64_t kTilesPerWorker = 8;
  constexpr std::int64_t kRunsPerWorker = 2;  // of what is left, so a core of half the speed still finishes its run in time
  const std::int64_t count = at::divup(columns, shape.columns);
  if (workers == 1) {
    run_starts_.push_back(count);
    return;
  }
  if (rows > shape.min_rows) {
    shared_panels_ = count < 2 * workers ? count : workers - 1;  // enough for those that the last run leaves idle
    tiles_per_panel_ = std::min(at::divup(kTilesPerWorker * workers, shared_panels_), at::divup(rows, shape.min_rows));
  }
  const std::int64_t in_runs = count - shared_panels_;
  while (run_starts_.back() < in_runs) {
    run_starts_.push_back(run_starts_.back() + at::divup(in_runs - run_starts_.back(), kRunsPerWorker * workers));
  }
}

MatrixBlock Tiling::panels(std::int64_t begin, std::int64_t end) const {
  const std::int64_t column = begin * shape_.columns;
  return {whole_.row, whole_.rows, column, std::min(end * shape_.columns, whole_.columns) - column};
}

MatrixBlock Tiling::shared_panel(std::int64_t index) const {
  return panels(run_starts_.back() + index, run_starts_.back() + index + 1);
}

MatrixBlock Tiling::tile(std::int64_t index) const {
  const std::int64_t groups = at::divup(whole_.rows, shape_.row_multiple);
  const auto start = [&](std::int64_t i) { return std::min(whole_.rows, groups * i / tiles_per_panel_ * shape_.row_multiple); };
  const std::int64_t in_panel = index % tiles_per_panel_;
  MatrixBlock block = shared_panel(panel_of_tile(index));
  block.row += start(in_panel);
  block.rows = start(in_panel + 1) - start(in_panel);
  return block;
}

}  // namespace rhea::ops::cpu
