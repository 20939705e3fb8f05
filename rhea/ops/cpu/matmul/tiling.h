// How every CPU matmul splits its result into tasks.
//
//   +-----------+-------+---+---+---+      The columns are cut into panels. The first tasks are ever shorter runs of whole
//   |           |       |   |---|---|      panels, which one thread packs and uses in its own cache. The last panels are shared:
//   |    run    |  run  |run|---|---|      they are also cut by rows, into tiles that keep all threads busy to the end.
//   +-----------+-------+---+---+---+      With many threads, all panels are shared.
#pragma once

#include "rhea/ops/cpu/matmul/matrix_view.h"

#include <cstdint>
#include <vector>

namespace rhea::ops::cpu {

struct TileShape {
  std::int64_t columns = 0;       // of a panel
  std::int64_t row_multiple = 0;  // tiles start at multiples of this
  std::int64_t min_rows = 0;      // that are worth a tile; at least row_multiple
};

class Tiling {
 public:
  // Splits all columns of the rows [first_row, first_row + rows).
  Tiling(std::int64_t first_row, std::int64_t rows, std::int64_t columns, const TileShape& shape, std::int64_t workers);

  [[nodiscard]] std::int64_t panel_columns() const { return shape_.columns; }

  [[nodiscard]] std::int64_t runs() const { return std::ssize(run_starts_) - 1; }
  [[nodiscard]] MatrixBlock run(std::int64_t index) const { return panels(run_starts_[index], run_starts_[index + 1]); }
  [[nodiscard]] std::int64_t columns_in_runs() const { return panels(0, run_starts_.back()).columns; }

  [[nodiscard]] std::int64_t shared_panels() const { return shared_panels_; }
  [[nodiscard]] MatrixBlock shared_panel(std::int64_t index) const;

  [[nodiscard]] std::int64_t tiles() const { return shared_panels_ * tiles_per_panel_; }
  [[nodiscard]] MatrixBlock tile(std::int64_t index) const;
  [[nodiscard]] std::int64_t panel_of_tile(std::int64_t index) const { return index / tiles_per_panel_; }

 private:
  [[nodiscard]] MatrixBlock panels(std::int64_t begin, std::int64_t end) const;

  MatrixBlock whole_;
  TileShape shape_;
  std::vector<std::int64_t> run_starts_ = {0};  // in panels
  std::int64_t shared_panels_ = 0;
  std::int64_t tiles_per_panel_ = 1;
};

}  // namespace rhea::ops::cpu
