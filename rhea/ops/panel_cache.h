// Keeps a frozen weight packed for the CPU's matmuls, so that it is not converted again at each call. That changes no bit.
#pragma once

#include "rhea/ops/low_rank.h"
#include "rhea/ops/weight.h"

#include <functional>
#include <map>
#include <mutex>
#include <tuple>

namespace rhea::ops {
namespace cpu {
struct GemmKernel;  // cpu/matmul/microkernel.h
}

// Any thread may call it.
class PanelCache {
 public:
  struct Options {
    std::shared_ptr<const LowRank> merged = nullptr;  // is added to the weight before packing, which is then for forward only
    MatmulFormat format = MatmulFormat::kInt16;       // that it is then meant for
    bool keeps = true;                                // if false, the weight is merged and packed again at each call
    std::function<void(const at::Tensor&)> release_source = {};  // gets what was packed, to unmap its file
  };

  explicit PanelCache(Options options) : options_(std::move(options)) {}

  [[nodiscard]] const Options& options() const { return options_; }

  // Names the tensor whose matrices are kept. Forgets them if it is another than before, or if it or the adapter has changed.
  void follow(const at::Tensor& source);

  // Returns the panels of a matrix within that tensor, packed on first use. Undefined for any other matrix, and in fp32.
  at::Tensor panels(const Weight& weight, bool is_forward, const cpu::GemmKernel& kernel);

  // Frees the panels of one pass.
  void forget(bool is_forward);

 private:
  using Key = std::tuple<bool, const cpu::GemmKernel*, const void*, std::int64_t, std::int64_t>;

  Options options_;
  std::mutex mutex_;
  at::Tensor source_;
  std::int64_t version_ = 0;
  std::map<Key, at::Tensor> packed_;
};

}  // namespace rhea::ops
