#include "rhea/ops/cpu/packed_gemm.h"

#include "rhea/ops/cpu/instruction_sets.h"
#include "rhea/ops/cpu/pack_kernels.h"
#include "rhea/ops/cpu/pack_panel.h"
#include "rhea/ops/cpu/panel_gemm.h"

#include <ATen/Parallel.h>
#include <ATen/native/CPUBlas.h>
#include <ATen/ops/empty.h>

#include <algorithm>
#include <bit>
#include <limits>
#include <memory>
#include <optional>
#include <type_traits>
#include <vector>

namespace rhea::ops::cpu {
namespace {

// A block of a (kTaskRows x kDepth) and a panel of b (kDepth x kColumns) fit the second-level cache together.
constexpr std::int64_t kTaskRows = 128, kDepth = 1024;
template <class T>
constexpr std::int64_t kColumns = std::is_same_v<T, float> ? 64 : 128;
constexpr std::int64_t kCopyStride = kDepth + 32;  // of copied rows: a power of two would put all on the same cache sets
constexpr std::int64_t kMaxTaskColumns = 1024;     // of c that one task computes

std::int64_t blocks(std::int64_t n, std::int64_t size) {
  return (n + size - 1) / size;
}

// Returns the grain for at::parallel_for. Waking a sleeping thread takes about as long as a matmul of this size, as LoRA has
// many.
std::int64_t grain_for(std::int64_t m, std::int64_t k, std::int64_t n, std::int64_t grain = 1) {
  constexpr std::int64_t kWorthAThread = 12'000'000;  // multiply-adds
  return m * k * n < kWorthAThread ? std::numeric_limits<std::int32_t>::max() : grain;
}

bool has_contiguous_rows(const at::Tensor& x) {
  return x.stride(1) == 1 && x.stride(0) >= x.size(1);
}

// Rows of b that the kernel multiplies at once.
template <class T>
constexpr std::int64_t kStep = std::is_same_v<T, at::BFloat16> ? 2 : 1;

// Rows of a packed factor.
template <class T>
std::int64_t padded(std::int64_t k) {
  return (k + kStep<T> - 1) / kStep<T> * kStep<T>;
}

// The rows of a that a task needs, in rows. Copies only where a's columns are contiguous.
template <class T>
class RowBlock {
 public:
  RowBlock(const at::Tensor& a, std::int64_t first_row, std::int64_t rows)
      : a_(a.const_data_ptr<T>() + first_row * a.stride(0)), stride_(a.stride(0)), depth_stride_(a.stride(1)), rows_(rows) {
    if (!has_contiguous_rows(a)) {
      copy_ = std::make_unique_for_overwrite<T[]>(rows * kCopyStride);
    }
  }

  struct Columns {
    const T* first;
    std::int64_t stride;  // from row to row
  };
  // Columns [begin, begin + depth).
  Columns at(std::int64_t begin, std::int64_t depth) {
    if (!copy_) {
      return {a_ + begin, stride_};
    }
    pack_kernels<T>().transpose_columns(a_ + begin * depth_stride_, depth_stride_, rows_, depth, copy_.get(), kCopyStride);
    return {copy_.get(), kCopyStride};
  }
  // A column and zeros beside it: bf16 is multiplied in pairs.
  Columns pair_of(std::int64_t column) {
    pairs_.assign(2 * rows_, T(0));
    for (std::int64_t row = 0; row < rows_; ++row) {
      pairs_[2 * row] = a_[row * stride_ + column * depth_stride_];
    }
    return {pairs_.data(), 2};
  }

 private:
  const T* a_;
  std::int64_t stride_, depth_stride_, rows_;
  std::unique_ptr<T[]> copy_;
  std::vector<T> pairs_;
};

// The next part of `left`: a full block, or a multiple of 64, or the largest power of two. So few sizes occur: oneDNN compiles
// and keeps a kernel for each, and the number of labels that count changes with every step.
std::int64_t next_part(std::int64_t left, std::int64_t block) {
  constexpr std::int64_t kMultiple = 64;
  if (left >= kMultiple) {
    return std::min(block, left / kMultiple * kMultiple);
  }
  return static_cast<std::int64_t>(std::bit_floor(static_cast<std::uint64_t>(left)));
}

// Resets the processor's matrix unit (AMX), also after an exception.
struct ReleaseKernel {
  ReleaseKernel() = default;
  ReleaseKernel(const ReleaseKernel&) = delete;
  ReleaseKernel& operator=(const ReleaseKernel&) = delete;
  ~ReleaseKernel() { at::native::cpublas::brgemm_release(); }
};

template <class T>
void multiply_part(std::int64_t rows, std::int64_t columns, std::int64_t depth, const typename RowBlock<T>::Columns& left,
                   const T* right, bool accumulate, float* sums, std::int64_t sums_stride) {
  for (std::int64_t row = 0, height = 0; row < rows; row += height) {
    height = next_part(rows - row, kTaskRows);
    at::native::cpublas::brgemm(height, columns, depth, left.stride, columns, sums_stride, accumulate,
                                left.first + row * left.stride, right, sums + row * sums_stride);
  }
}

// The next rows of b that a call of the kernel multiplies, and the columns of a beside them.
struct Depth {
  std::int64_t size;
  bool is_last_of_odd;  // in bf16: one row, multiplied as a pair with zeros
};
template <class T>
Depth next_depth(std::int64_t begin, std::int64_t k) {
  const bool is_last_of_odd = kStep<T> == 2 && begin + 1 == k;
  return {is_last_of_odd ? 1 : next_part(k / kStep<T> * kStep<T> - begin, kDepth), is_last_of_odd};
}
template <class T>
typename RowBlock<T>::Columns columns_at(RowBlock<T>& block, std::int64_t begin, const Depth& depth) {
  return depth.is_last_of_odd ? block.pair_of(begin) : block.at(begin, depth.size);
}

// fp32 sums of a part of c: c itself, or where c is bf16 a buffer that is rounded into it at the end.
class Sums {
 public:
  explicit Sums(const at::Tensor& target)
      : target_(target),
        sums_(target.scalar_type() == at::kFloat ? target : at::empty(target.sizes(), target.options().dtype(at::kFloat))) {}

  float* data() const { return sums_.mutable_data_ptr<float>(); }
  std::int64_t stride() const { return sums_.stride(0); }
  void finish() const {
    if (!sums_.is_same(target_)) {
      target_.copy_(sums_);
    }
  }

 private:
  at::Tensor target_, sums_;
};

struct Task {
  std::int64_t row, rows, column, columns;  // of c
};

// A low-rank product that is added before the sums are rounded, its second factor packed.
struct PackedTerm {
  at::Tensor left;
  PackedFactor right;
};

template <class T>
void add_product(const at::Tensor& a, const PackedFactor& b, bool accumulate, const Sums& sums, const Task& task) {
  RowBlock<T> block(a, task.row, task.rows);
  for (std::int64_t begin = 0; begin < b.k;) {
    const Depth depth = next_depth<T>(begin, b.k);
    const auto left = columns_at(block, begin, depth);
    for (std::int64_t offset = 0; offset < task.columns; offset += kColumns<T>) {
      const std::int64_t width = std::min(kColumns<T>, task.columns - offset);
      const T* right = b.data.const_data_ptr<T>() + (task.column + offset) * padded<T>(b.k) + begin * width;
      multiply_part<T>(task.rows, width, padded<T>(depth.size), left, right, accumulate || begin > 0, sums.data() + offset,
                       sums.stride());
    }
    begin += depth.size;
  }
}

template <class T>
void run_task(const at::Tensor& a, const PackedFactor& b, bool accumulate, const at::Tensor& c, const PackedTerm* term,
              const Task& task) {
  const Sums sums(c.narrow(0, task.row, task.rows).narrow(1, task.column, task.columns));
  add_product<T>(a, b, accumulate, sums, task);
  if (term != nullptr) {
    add_product<T>(term->left, term->right, /*accumulate=*/true, sums, task);
  }
  sums.finish();
}

// Columns of c that a task computes: with more, a's rows are copied less often; with fewer, more threads have work.
template <class T>
std::int64_t task_columns(std::int64_t row_blocks, std::int64_t n) {
  std::int64_t columns = kMaxTaskColumns;
  while (columns > kColumns<T> && row_blocks * blocks(n, columns) < 2 * at::get_num_threads()) {
    columns /= 2;
  }
  return columns;
}

template <class T>
void run(const at::Tensor& a, const PackedFactor& b, bool accumulate, const at::Tensor& c, const PackedTerm* term = nullptr) {
  const std::int64_t row_blocks = blocks(c.size(0), kTaskRows), columns = task_columns<T>(row_blocks, b.n);
  const std::int64_t column_blocks = blocks(b.n, columns);
  at::parallel_for(0, row_blocks * column_blocks, grain_for(c.size(0), b.k, b.n), [&](std::int64_t begin, std::int64_t end) {
    const ReleaseKernel release;
    for (std::int64_t task = begin; task < end; ++task) {
      const std::int64_t row = task / column_blocks * kTaskRows, column = task % column_blocks * columns;
      run_task<T>(a, b, accumulate, c, term,
                  {row, std::min(kTaskRows, c.size(0) - row), column, std::min(columns, b.n - column)});
    }
  });
}

// In pieces in the order in which they lie in b's memory: rows from end to end, or columns of one panel.
template <class T>
PackedFactor pack(const at::Tensor& b) {
  constexpr std::int64_t kPieceRows = 16;
  const std::int64_t k = b.size(0), n = b.size(1);
  const PackedFactor packed{at::empty({padded<T>(k) * n}, b.options().dtype(c10::CppTypeToScalarType<T>::value)), k, n};
  const bool in_rows = b.stride(1) == 1;
  const std::int64_t height = in_rows ? kPieceRows : kDepth, panels = blocks(n, kColumns<T>), pieces = blocks(k, height);
  T* out = packed.data.mutable_data_ptr<T>();
  constexpr std::int64_t kCostOfACopy = 32;  // in multiply-adds
  const std::int64_t grain = grain_for(kCostOfACopy, k, n, in_rows ? panels : 1);
  at::parallel_for(0, panels * pieces, grain, [&](std::int64_t begin, std::int64_t end) {
    for (std::int64_t task = begin; task < end; ++task) {
      const std::int64_t row = (in_rows ? task / panels : task % pieces) * height,
                         column = (in_rows ? task % panels : task / pieces) * kColumns<T>,
                         width = std::min(kColumns<T>, n - column);
      pack_panel(b, row, std::min(height, k - row), column, width, out + column * padded<T>(k) + row * width);
    }
  });
  return packed;
}

// Adds a times the columns of b from `column` on to the sums of one panel. b is packed here, a part at a time, into `part`.
template <class T>
void add_panel(const at::Tensor& a, const at::Tensor& b, std::int64_t column, std::int64_t width, T* part, bool accumulate,
               const Sums& sums) {
  RowBlock<T> block(a, 0, a.size(0));
  for (std::int64_t begin = 0; begin < a.size(1);) {
    const Depth depth = next_depth<T>(begin, a.size(1));
    pack_panel(b, begin, depth.size, column, width, part);
    multiply_part<T>(a.size(0), width, padded<T>(depth.size), columns_at(block, begin, depth), part, accumulate || begin > 0,
                     sums.data(), sums.stride());
    begin += depth.size;
  }
}

// Threads get equal numbers of strips, and join them into panels.
constexpr std::int64_t kStripColumns = 32;

template <class T>
void run_panels(const at::Tensor& a, const at::Tensor& b, bool accumulate, const at::Tensor& c, const LowRankTerm* term) {
  const std::int64_t n = b.size(1);
  at::parallel_for(0, blocks(n, kStripColumns), grain_for(a.size(0), a.size(1), n), [&](std::int64_t begin, std::int64_t end) {
    const ReleaseKernel release;
    const auto part = std::make_unique_for_overwrite<T[]>(kDepth * kColumns<T>);
    const std::int64_t last = std::min(n, end * kStripColumns);
    for (std::int64_t column = begin * kStripColumns; column < last; column += kColumns<T>) {
      const std::int64_t width = std::min(kColumns<T>, last - column);
      const Sums sums(c.narrow(1, column, width));
      add_panel<T>(a, b, column, width, part.get(), accumulate, sums);
      if (term != nullptr) {
        add_panel<T>(term->left, term->right, column, width, part.get(), /*accumulate=*/true, sums);
      }
      sums.finish();
    }
  });
}

// With few rows in a, a panel is rarely reused, so its way to memory and back counts; but all threads need strips. Columns of
// a that lie apart would be copied for each panel.
bool pays_to_pack_panels(const at::Tensor& a, const at::Tensor& b) {
  constexpr std::int64_t kFewRows = 1024;
  return a.size(0) <= kFewRows && has_contiguous_rows(a) && blocks(b.size(1), kStripColumns) >= 2 * at::get_num_threads();
}

// c = a b by one thread: each part of a is copied once and each part of b packed once, into `packed`.
template <class T>
void run_chunk(const at::Tensor& a, std::int64_t first, const at::Tensor& b, T* packed, const at::Tensor& c) {
  const std::int64_t m = c.size(0), n = c.size(1), k = a.size(1);
  for (std::int64_t begin = 0; begin < k;) {
    const Depth depth = next_depth<T>(begin, k);
    const std::int64_t height = padded<T>(depth.size);
    for (std::int64_t column = 0; column < n; column += kColumns<T>) {
      pack_panel(b, first + begin, depth.size, column, std::min(kColumns<T>, n - column), packed + column * height);
    }
    for (std::int64_t row = 0; row < m; row += kTaskRows) {
      const std::int64_t rows = std::min(kTaskRows, m - row);
      RowBlock<T> block(a, row, rows);
      const auto left = columns_at(block, begin, depth);
      for (std::int64_t column = 0; column < n; column += kColumns<T>) {
        multiply_part<T>(rows, std::min(kColumns<T>, n - column), height, left, packed + column * height, begin > 0,
                         c.mutable_data_ptr<float>() + row * n + column, n);
      }
    }
    begin += depth.size;
  }
}

// A small c of long sums, as of the gradient of a small weight: there would be little to do for more than one thread, or parts of
// a would be copied for each of them. So the sums are cut, by their length alone, and added up in order.
constexpr std::int64_t kChunkDepth = 2 * kDepth;
template <class T>
bool pays_to_cut_sums(const at::Tensor& a, const at::Tensor& b) {
  constexpr std::int64_t kFewParts = 8;
  return a.size(1) >= 2 * kChunkDepth && blocks(a.size(0), kTaskRows) * blocks(b.size(1), kMaxTaskColumns) <= kFewParts;
}

template <class T>
void run_chunks(const at::Tensor& a, const at::Tensor& b, bool accumulate, const at::Tensor& c, const PackedTerm* term) {
  const std::int64_t k = a.size(1), count = blocks(k, kChunkDepth);
  const at::Tensor partial = at::empty({count, a.size(0), b.size(1)}, c.options().dtype(at::kFloat));
  // Threads take the chunks in turn, so that a short last chunk goes to one that has an extra chunk.
  const std::int64_t lanes = std::min<std::int64_t>(count, at::get_num_threads());
  at::parallel_for(0, lanes, 1, [&](std::int64_t begin, std::int64_t end) {
    const ReleaseKernel release;
    const auto packed = std::make_unique_for_overwrite<T[]>(kDepth * b.size(1));
    for (std::int64_t lane = begin; lane < end; ++lane) {
      for (std::int64_t chunk = lane; chunk < count; chunk += lanes) {
        const std::int64_t first = chunk * kChunkDepth;
        run_chunk<T>(a.narrow(1, first, std::min(kChunkDepth, k - first)), first, b, packed.get(), partial[chunk]);
      }
    }
  });
  for (std::int64_t chunk = 1; chunk < count; ++chunk) {
    partial[0].add_(partial[chunk]);
  }
  if (term != nullptr) {
    run<T>(term->left, term->right, /*accumulate=*/true, partial[0]);
  }
  accumulate ? c.add_(partial[0]) : c.copy_(partial[0]);
}

template <class T>
void run_unpacked(const at::Tensor& a, const at::Tensor& b, bool accumulate, const at::Tensor& c, const LowRankTerm* term) {
  if (has_panel_gemm(a.scalar_type()) && has_contiguous_rows(a) && (term == nullptr || has_contiguous_rows(term->left))) {
    return panel_gemm(a, b, accumulate, c, term);
  }
  const bool cuts_sums = pays_to_cut_sums<T>(a, b);
  if (!cuts_sums && pays_to_pack_panels(a, b)) {
    return run_panels<T>(a, b, accumulate, c, term);
  }
  std::optional<PackedTerm> packed;
  if (term != nullptr) {
    packed = {term->left, pack<T>(term->right)};
  }
  const PackedTerm* added = packed ? &*packed : nullptr;
  if (cuts_sums) {
    run_chunks<T>(a, b, accumulate, c, added);
  } else {
    run<T>(a, pack<T>(b), accumulate, c, added);
  }
}

void check(const at::Tensor& a, at::ScalarType dtype, std::int64_t k, std::int64_t n, bool accumulate, const at::Tensor& c) {
  const bool c_fits = c.scalar_type() == at::kFloat || (c.scalar_type() == at::kBFloat16 && !accumulate);
  TORCH_INTERNAL_ASSERT(a.scalar_type() == dtype && a.size(1) == k && c_fits && c.size(0) == a.size(0) && c.size(1) == n &&
                        c.stride(1) == 1);
}

// Whether oneDNN's kernel for bf16 runs: it can be switched off, or left out of a build. In fp32 libtorch then takes MKL's.
bool bfloat16_kernel_runs() {
  const at::BFloat16 a[2] = {1, 2}, b[2] = {3, 4};
  float c = 0;
  try {
    const ReleaseKernel release;
    at::native::cpublas::brgemm(1, 1, 2, 2, 1, 1, /*add_C=*/false, a, b, &c);
  } catch (const c10::Error&) {
    return false;
  }
  return c == 11;
}

}  // namespace

bool has_packed_gemm(at::ScalarType dtype) {
  if (dtype == at::kFloat) {
    return has_avx512();
  }
  static const bool supported = multiplies_bfloat16() && bfloat16_kernel_runs();
  return dtype == at::kBFloat16 && supported;
}

PackedFactor pack_factor(const at::Tensor& b, at::ScalarType dtype) {
  return dtype == at::kFloat ? pack<float>(b) : pack<at::BFloat16>(b);
}

void packed_gemm(const at::Tensor& a, const PackedFactor& b, bool accumulate, const at::Tensor& c) {
  const at::ScalarType dtype = b.data.scalar_type();
  check(a, dtype, b.k, b.n, accumulate, c);
  dtype == at::kFloat ? run<float>(a, b, accumulate, c) : run<at::BFloat16>(a, b, accumulate, c);
}

void packed_gemm(const at::Tensor& a, const at::Tensor& b, bool accumulate, const at::Tensor& c, const LowRankTerm* term) {
  check(a, a.scalar_type(), b.size(0), b.size(1), accumulate, c);
  a.scalar_type() == at::kFloat ? run_unpacked<float>(a, b, accumulate, c, term)
                                : run_unpacked<at::BFloat16>(a, b, accumulate, c, term);
}

}  // namespace rhea::ops::cpu
