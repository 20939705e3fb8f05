// Collects the tasks of several matmuls, and runs them in one parallel region.
//
// Tasks are added to numbered phases, and a phase starts when the one before has ended. The region knows from which phase on each
// result can be read, so one matmul may use another's result.
#pragma once

#include "rhea/ops/cpu/matmul/matrix_view.h"
#include "rhea/ops/cpu/task_queue.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

namespace rhea::ops::cpu {

// Work is estimated in multiply-adds. Reading and packing one value takes about as long as this many.
inline constexpr std::int64_t kPackingWork = 32;

// Returns the number of threads to split this much work for.
std::int64_t workers_for(std::int64_t work);

// Identifies a packed copy of an operand, so that matmuls with the same input share it.
struct PackedKey {
  const void* format = nullptr;
  MatrixView source;
  MatrixBlock block;

  bool operator==(const PackedKey&) const = default;
};

struct PackedOperand {
  std::byte* data = nullptr;
  int ready = 0;  // the first phase that may read it
};

class MatmulRegion {
 public:
  MatmulRegion() = default;
  MatmulRegion(const MatmulRegion&) = delete;
  MatmulRegion& operator=(const MatmulRegion&) = delete;

  // Returns a view that is valid as long as the region. Copies a matrix that has no unit stride.
  MatrixView view(const Weight& matrix);

  // `work` is that of all the tasks together.
  void add(int phase, std::int64_t tasks, std::int64_t work, TaskFunction task);

  // Notes that a result is complete after `phase`.
  void set_written(const MatrixView& result, int phase);

  // Returns the first phase that may read x.
  [[nodiscard]] int ready(const MatrixView& x) const;

  // Returns memory that is valid until run() ends.
  std::byte* allocate(std::int64_t bytes);
  [[nodiscard]] std::int64_t allocated() const { return allocated_; }

  void remember(const PackedKey& key, const PackedOperand& packed) { packed_.emplace_back(key, packed); }
  [[nodiscard]] std::optional<PackedOperand> find(const PackedKey& key) const;

  // Makes each worker's scratch memory at least this large. Only tasks may call scratch().
  void reserve_scratch(std::int64_t bytes);
  [[nodiscard]] std::byte* scratch(int worker) const { return scratch_ + (worker * scratch_bytes_); }

  // Runs the tasks that were added since the last call.
  void run();

 private:
  struct PendingStage {
    int phase;
    std::int64_t work_per_task;
    Stage stage;
  };
  struct PendingResult {
    const std::uint8_t* begin;
    const std::uint8_t* end;
    int phase;
  };

  std::vector<Stage> take_stages();

  std::vector<at::Tensor> operands_;
  std::vector<PendingStage> stages_;
  std::vector<PendingResult> results_;
  std::vector<std::pair<PackedKey, PackedOperand>> packed_;
  std::vector<c10::DataPtr> buffers_;
  std::int64_t allocated_ = 0;
  std::int64_t work_ = 0;
  std::int64_t scratch_bytes_ = 0;
  std::byte* scratch_ = nullptr;
};

// Adds the tasks of result = scale x. The result is contiguous, and fp32 or bf16.
void add_scaled_copy(MatmulRegion& region, const MatrixView& x, float scale, const MatrixView& result);

}  // namespace rhea::ops::cpu
