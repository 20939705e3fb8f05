// Counts the model FLOPs that ops execute, for MFU. Every WorkScope (work_meter.h) reports here.
//
//   const auto counter = std::make_shared<FlopCounter>();
//   {
//     const FlopCounting counting(counter);  // of this thread, and of the backward passes of the graphs that it builds
//     model.loss_sum(inputs, labels).backward();
//   }
//   counter->flops
#pragma once

#include <memory>

namespace rhea {

// Not thread-safe. A backward pass may run on another thread while this one waits for it.
struct FlopCounter {
  double flops = 0;
};

// Makes a counter this thread's while the object lives; null pauses counting.
class FlopCounting {
 public:
  explicit FlopCounting(std::shared_ptr<FlopCounter> counter);
  FlopCounting(const FlopCounting&) = delete;
  FlopCounting& operator=(const FlopCounting&) = delete;
  ~FlopCounting();

  static const std::shared_ptr<FlopCounter>& current();  // may be null

 private:
  std::shared_ptr<FlopCounter> before_;
};

// Adds to this thread's counter, if it has one.
void count_flops(double flops);

// Discards the FLOPs counted while the object lives: they repeat a forward pass. The backward pass of its graph still counts.
class Recomputation {
 public:
  Recomputation() : counter_(FlopCounting::current()), before_(counter_ ? counter_->flops : 0) {}
  Recomputation(const Recomputation&) = delete;
  Recomputation& operator=(const Recomputation&) = delete;
  ~Recomputation() {
    if (counter_) {
      counter_->flops = before_;
    }
  }

 private:
  std::shared_ptr<FlopCounter> counter_;
  double before_;
};

}  // namespace rhea
