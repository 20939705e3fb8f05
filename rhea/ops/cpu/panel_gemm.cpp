#include "rhea/ops/cpu/panel_gemm.h"

#include "rhea/ops/cpu/elements.h"
#include "rhea/ops/cpu/instruction_sets.h"
#include "rhea/ops/cpu/pack_panel.h"
#include "rhea/ops/cpu/panel_kernels.h"

#include <ATen/Parallel.h>
#include <hwy/aligned_allocator.h>

#include <algorithm>
#include <atomic>
#include <memory>

namespace rhea::ops::cpu {
namespace {

constexpr std::int64_t kPanelBytes = 256 << 10;  // this panel and the next one's source fit the L2 cache
constexpr std::int64_t kMaxBlockRows = 1536;     // a block of a's rows meets all panels before the next block does
constexpr std::int64_t kMinJobRows = 8 * kPanelRowMultiple;
constexpr std::int64_t kRowsPerPacking = 64;  // that take as long as reading and packing b
constexpr std::int64_t kProductsPerThread = 4'000'000;

std::int64_t ceil_div(std::int64_t n, std::int64_t size) {
  return (n + size - 1) / size;
}

// A part of c. Without rows, there is no work left.
struct Job {
  std::int64_t row = 0;
  std::int64_t rows = 0;
  std::int64_t column = 0;
  std::int64_t width = 0;
};

// Hands out whole panels first and smaller parts at the end, so that threads finish together even if one starts late or is
// slowed.
class Jobs {
 public:
  Jobs(std::int64_t m, std::int64_t n, std::int64_t threads)
      : m_(m),
        n_(n),
        threads_(threads),
        blocks_(ceil_div(m, kMaxBlockRows)),
        panels_(ceil_div(n, kPanelColumns)),
        block_rows_(ceil_div(m, blocks_ * kPanelRowMultiple) * kPanelRowMultiple) {}

  Job take() {
    std::int64_t position = taken_.load(std::memory_order_relaxed);
    std::int64_t rows = rows_at(position);
    while (rows > 0 && !taken_.compare_exchange_weak(position, position + rows, std::memory_order_relaxed)) {
      rows = rows_at(position);
    }
    const std::int64_t row = (position / block_rows_ / panels_ * block_rows_) + (position % block_rows_);
    const std::int64_t column = position / block_rows_ % panels_ * kPanelColumns;
    return {row, std::min(rows, m_ - row), column, std::min(kPanelColumns, n_ - column)};
  }

  // Returns a job to prefetch for, or none if another thread may need it.
  Job reserve() {
    const std::int64_t left = total() - taken_.load(std::memory_order_relaxed);
    return left >= (threads_ - 1) * 2 * block_rows_ ? take() : Job();
  }

 private:
  [[nodiscard]] std::int64_t total() const { return blocks_ * panels_ * block_rows_; }

  // Positions count the rows of all panels of all blocks.
  [[nodiscard]] std::int64_t rows_at(std::int64_t position) const {
    const std::int64_t left = total() - position;
    const std::int64_t left_in_panel = std::min(left, block_rows_ - (position % block_rows_));
    const std::int64_t share = std::max(kMinJobRows, left / (3 * threads_ * kPanelRowMultiple) * kPanelRowMultiple);
    const std::int64_t smallest_rest = kMinJobRows + (blocks_ * block_rows_) - m_;  // the last block may be short
    return threads_ == 1 || share + smallest_rest > left_in_panel ? left_in_panel : share;
  }

  std::int64_t m_;
  std::int64_t n_;
  std::int64_t threads_;
  std::int64_t blocks_;
  std::int64_t panels_;
  std::int64_t block_rows_;
  std::atomic<std::int64_t> taken_ = 0;
};

struct Operands {
  const at::Tensor& a;
  const at::Tensor& b;
  const at::Tensor& c;
  const LowRankTerm* term;
  bool accumulate;
};

// One thread's buffers and work.
template <class T>
class Worker {
 public:
  explicit Worker(const Operands& operands)
      : operands_(operands),
        k_(operands.a.size(1)),
        depth_(2 * ceil_div(k_, 2 * ceil_div(k_, kPanelBytes / kPanelColumns / sizeof(T)))),
        rank_(operands.term != nullptr ? operands.term->left.size(1) : 0),
        panel_(hwy::AllocateAligned<T>((depth_ + rank_ + 1) * kPanelColumns)),
        sums_(hwy::AllocateAligned<float>((depth_ < k_ ? std::min(kMaxBlockRows, operands.a.size(0)) : 1) * kPanelColumns)) {
    if (!panel_ || !sums_) {
      throw std::bad_alloc();
    }
  }

  void run(const Job& job, const Job& next) {
    const bool is_packed = depth_ >= k_ && job.column == packed_column_;
    for (std::int64_t begin = 0; begin < k_; begin += depth_) {
      const std::int64_t depth = std::min(depth_, k_ - begin);
      if (!is_packed) {
        pack_panel(operands_.b, begin, depth, job.column, job.width, panel_.get());
      }
      PanelTask<T> task = partial_task(job, begin, depth);
      if (begin + depth < k_) {
        task.lookahead = source_of(job, begin + depth);
      } else {
        finish(task, job, is_packed);
        task.lookahead = next.rows > 0 && (depth_ < k_ || next.column != job.column) ? source_of(next, 0) : Lookahead();
      }
#if defined(__x86_64__)
      multiply_panel(task);
#endif
    }
    packed_column_ = job.column;
  }

 private:
  static PanelProduct<T> product_of(const at::Tensor& left, std::int64_t row, std::int64_t begin, std::int64_t depth,
                                    const T* panel) {
    return {left.const_data_ptr<T>() + (row * left.stride(0)) + begin, left.stride(0), panel, depth};
  }

  [[nodiscard]] void* result_of(const Job& job) const {
    const at::Tensor& c = operands_.c;
    return static_cast<char*>(c.mutable_data_ptr()) + (((job.row * c.stride(0)) + job.column) * c.element_size());
  }

  // Returns a task that leaves its sums in sums_.
  PanelTask<T> partial_task(const Job& job, std::int64_t begin, std::int64_t depth) const {
    PanelTask<T> task{.rows = job.rows,
                      .width = job.width,
                      .product = product_of(operands_.a, job.row, begin, depth, panel_.get()),
                      .result = sums_.get(),
                      .result_stride = kPanelColumns};
    if (begin > 0) {
      task.initial = sums_.get();
      task.initial_stride = kPanelColumns;
    } else if (operands_.accumulate) {
      task.initial = static_cast<const float*>(result_of(job));
      task.initial_stride = operands_.c.stride(0);
    }
    return task;
  }

  // Makes a task add the term and write to c.
  void finish(PanelTask<T>& task, const Job& job, bool is_packed) {
    task.result = result_of(job);
    task.result_stride = operands_.c.stride(0);
    task.rounds_to_bfloat16 = operands_.c.scalar_type() == at::kBFloat16;
    if (rank_ == 0) {
      return;
    }
    T* term_panel = panel_.get() + (depth_ * kPanelColumns);
    if (!is_packed) {
      pack_panel(operands_.term->right, 0, rank_, job.column, job.width, term_panel);
    }
    task.term = product_of(operands_.term->left, job.row, 0, rank_, term_panel);
  }

  [[nodiscard]] Lookahead source_of(const Job& job, std::int64_t begin) const {
    const at::Tensor& b = operands_.b;
    const std::int64_t size = b.element_size();
    const std::int64_t depth = std::min(depth_, k_ - begin);
    const char* first =
        static_cast<const char*>(b.const_data_ptr()) + (((begin * b.stride(0)) + (job.column * b.stride(1))) * size);
    if (b.stride(1) == 1) {
      return {first, depth, job.width * size, b.stride(0) * size};
    }
    return {first, job.width, depth * size, b.stride(1) * size};
  }

  const Operands& operands_;
  std::int64_t k_;
  std::int64_t depth_;  // of a packed part, even
  std::int64_t rank_;
  hwy::AlignedFreeUniquePtr<T[]> panel_;  // of b, then of the term
  hwy::AlignedFreeUniquePtr<float[]> sums_;
  std::int64_t packed_column_ = -1;
};

template <class T>
void run_workers(const Operands& operands) {
  const std::int64_t products = (operands.a.size(0) + kRowsPerPacking) * operands.b.numel();
  const std::int64_t available = at::in_parallel_region() ? 1 : at::get_num_threads();
  const std::int64_t threads = std::clamp<std::int64_t>(products / kProductsPerThread, 1, available);
  Jobs jobs(operands.c.size(0), operands.c.size(1), threads);
  at::parallel_for(0, threads, 1, [&](std::int64_t /*begin*/, std::int64_t /*end*/) {
    Worker<T> worker(operands);
    for (Job job = jobs.take(); job.rows > 0;) {
      const Job next = jobs.reserve();
      worker.run(job, next);
      job = next.rows > 0 ? next : jobs.take();
    }
  });
}

}  // namespace

bool has_panel_gemm(at::ScalarType dtype) {
  // The kernels also round to bf16 with that instruction set.
  return multiplies_bfloat16() && (dtype == at::kFloat || (dtype == at::kBFloat16 && !has_amx()));
}

void panel_gemm(const at::Tensor& a, const at::Tensor& b, bool accumulate, const at::Tensor& c, const LowRankTerm* term) {
  if (c.numel() == 0) {
    return;
  }
  const Operands operands{a, b, c, term, accumulate};
  with_element_type(a.scalar_type(), [&]<class T>(T) { run_workers<T>(operands); });
}

}  // namespace rhea::ops::cpu
