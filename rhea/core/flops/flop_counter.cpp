#include "rhea/core/flops/flop_counter.h"

#include <utility>

namespace rhea {
namespace {

std::shared_ptr<FlopCounter>& counter_of_thread() {
  thread_local std::shared_ptr<FlopCounter> counter;
  return counter;
}

}  // namespace

FlopCounting::FlopCounting(std::shared_ptr<FlopCounter> counter)
    : before_(std::exchange(counter_of_thread(), std::move(counter))) {}

FlopCounting::~FlopCounting() {
  counter_of_thread() = std::move(before_);
}

const std::shared_ptr<FlopCounter>& FlopCounting::current() {
  return counter_of_thread();
}

void count_flops(double flops) {
  if (const auto& counter = counter_of_thread()) {
    counter->flops += flops;
  }
}

}  // namespace rhea
