#include "rhea/core/work_meter.h"

#include <gtest/gtest.h>

#include <chrono>
#include <thread>

namespace rhea {
namespace {

using std::chrono::milliseconds;

WorkAmount some_flops() {
  return {.flops = 100};
}

TEST(WorkMeter, CountsAScopeWithoutTheScopesInside) {
  WorkMeter meter;
  const auto start = std::chrono::steady_clock::now();
  {
    const WorkRecording recording(&meter);
    const WorkScope loss(Work::kLoss);
    {
      const WorkScope matmul(Work::kMatmul, some_flops);
      std::this_thread::sleep_for(milliseconds(30));
    }
    std::this_thread::sleep_for(milliseconds(5));
  }
  EXPECT_GE(total_of(meter.totals(), Work::kMatmul).seconds, 0.030);
  EXPECT_GE(total_of(meter.totals(), Work::kLoss).seconds, 0.005);
  const double elapsed = std::chrono::duration<double>(std::chrono::steady_clock::now() - start).count();
  EXPECT_LE(total_of(meter.totals(), Work::kLoss).seconds, elapsed - 0.030);
  EXPECT_EQ(total_of(meter.totals(), Work::kMatmul).amount.flops, 100);
  EXPECT_EQ(total_of(meter.totals(), Work::kMatmul).scopes, 1);
  EXPECT_EQ(total_of(meter.totals(), Work::kAttention).scopes, 0);
}

TEST(WorkMeter, CountsWhatIsInNoScopeAsOther) {
  WorkMeter meter;
  const auto start = std::chrono::steady_clock::now();
  {
    const WorkRecording recording(&meter);
    std::this_thread::sleep_for(milliseconds(5));
    const WorkScope norm(Work::kNorm);
    std::this_thread::sleep_for(milliseconds(5));
  }
  const double whole = std::chrono::duration<double>(std::chrono::steady_clock::now() - start).count();
  EXPECT_GE(total_of(meter.totals(), Work::kOther).seconds, 0.005);
  double sum = 0;
  for (const WorkTotal& total : meter.totals()) {
    sum += total.seconds;
  }
  EXPECT_GE(sum, 0.010);
  EXPECT_LE(sum, whole);
}

TEST(WorkMeter, ComputesNoAmountWhereNothingIsRecorded) {
  WorkMeter meter;
  bool asked = false;
  const auto amount = [&] {
    asked = true;
    return WorkAmount{};
  };
  {
    const WorkScope scope(Work::kNorm, amount);
  }
  {
    const WorkRecording recording(&meter);
    const WorkRecording pause(nullptr);
    const WorkScope scope(Work::kNorm, amount);
  }
  EXPECT_FALSE(asked);
  EXPECT_EQ(total_of(meter.totals(), Work::kNorm).scopes, 0);
}

TEST(WorkMeter, RecordsItsOwnThreadsOnly) {
  WorkMeter meter;
  const WorkRecording recording(&meter);
  std::thread([] { const WorkScope scope(Work::kNorm); }).join();
  EXPECT_EQ(total_of(meter.totals(), Work::kNorm).scopes, 0);
  // A backward pass on the device's thread, while this one waits in a scope.
  const WorkScope waiting(Work::kOther);
  std::thread([&] {
    const WorkRecording backward(&meter);
    const WorkScope scope(Work::kNorm);
    std::this_thread::sleep_for(milliseconds(5));
  }).join();
  EXPECT_EQ(total_of(meter.totals(), Work::kNorm).scopes, 1);
  EXPECT_GE(total_of(meter.totals(), Work::kNorm).seconds, 0.005);
}

TEST(WorkMeter, WaitsForTheDeviceAtEachBorder) {
  int waits = 0;
  WorkMeter meter([&] { ++waits; });
  {
    const WorkRecording recording(&meter);
    const WorkScope scope(Work::kMatmul);
    EXPECT_EQ(waits, 1);
  }
  EXPECT_EQ(waits, 3);
}

}  // namespace
}  // namespace rhea
