// Measures where time goes, by kind of work. A scope counts the time spent in it, minus that of the scopes inside it.
//
//   WorkMeter meter;
//   {
//     const WorkRecording recording(&meter);  // of this thread
//     const WorkScope scope(Work::kMatmul, [&] { return WorkAmount{.flops = 2.0 * m * n * k}; });
//     ...
//   }
//   total_of(meter.totals(), Work::kMatmul).seconds
//
// A scope also adds its FLOPs to the thread's FlopCounter. Without a meter and a counter, it costs two looks at thread-local
// pointers, and its amount is not computed.
#pragma once

#include "rhea/core/flops/flop_counter.h"

#include <array>
#include <chrono>
#include <cstdint>
#include <functional>
#include <string_view>
#include <utility>

namespace rhea {

enum class Work {
  kMatmul,
  kAttention,
  kNorm,
  kRotary,
  kActivation,
  kEmbedding,
  kLoss,
  kClipping,
  kOptimizer,
  kData,
  kCommunication,
  kOther,  // whatever is in no scope
};
inline constexpr int kNumWorks = static_cast<int>(Work::kOther) + 1;
std::string_view name_of(Work work);  // "matmul"

struct WorkAmount {
  double flops = 0;
  double bytes = 0;             // read and written, each once
  double recomputed_flops = 0;  // the part of `flops` that repeats the forward pass, which MFU leaves out
};

struct WorkTotal {
  double seconds = 0;
  WorkAmount amount;
  std::int64_t scopes = 0;
};

using WorkTotals = std::array<WorkTotal, kNumWorks>;  // by work

inline const WorkTotal& total_of(const WorkTotals& totals, Work work) {
  return totals[static_cast<std::size_t>(work)];
}

// Not thread-safe. A backward pass may run on another thread while this one waits for it.
class WorkMeter {
 public:
  // synchronize: waits for the GPU, so that a scope includes the kernels launched in it. Not needed on a CPU.
  explicit WorkMeter(std::function<void()> synchronize = {});

  const WorkTotals& totals() const { return totals_; }

  static WorkMeter* current();  // the one that records this thread; may be null

 private:
  friend class WorkRecording;
  friend class WorkScope;
  using Clock = std::chrono::steady_clock;

  // Adds the time since the last switch to the work done until now, and returns that work.
  Work switch_to(Work work);

  std::function<void()> synchronize_;
  WorkTotals totals_{};
  Work doing_ = Work::kOther;
  Clock::time_point since_;
  int recordings_ = 0;
};

// Records this thread while the object lives; null pauses recording. The meter must outlive all autograd graphs built meanwhile:
// their backward passes are recorded too, on whatever thread they run (rhea/ops/gradient.h).
class WorkRecording {
 public:
  explicit WorkRecording(WorkMeter* meter);
  WorkRecording(const WorkRecording&) = delete;
  WorkRecording& operator=(const WorkRecording&) = delete;
  ~WorkRecording();

 private:
  WorkMeter* meter_;
  WorkMeter* before_;
};

class WorkScope {
 public:
  explicit WorkScope(Work work) : WorkScope(work, [] { return WorkAmount{}; }) {}

  // amount() is called only where the thread is recorded or counted.
  template <class Amount>
  WorkScope(Work work, Amount&& amount) : meter_(WorkMeter::current()) {
    if (meter_ != nullptr || FlopCounting::current()) {
      begin(work, std::forward<Amount>(amount)());
    }
  }
  WorkScope(const WorkScope&) = delete;
  WorkScope& operator=(const WorkScope&) = delete;
  ~WorkScope() {
    if (meter_ != nullptr) {
      meter_->switch_to(outer_);
    }
  }

 private:
  void begin(Work work, const WorkAmount& amount);

  WorkMeter* meter_;
  Work outer_ = Work::kOther;
};

}  // namespace rhea
