#include "rhea/core/work_meter.h"

namespace rhea {
namespace {
thread_local WorkMeter* current_meter = nullptr;
}

std::string_view name_of(Work work) {
  constexpr std::array<std::string_view, kNumWorks> kNames = {"matmul",     "attention", "norm",          "rotary",
                                                              "activation", "embedding", "loss",          "clipping",
                                                              "optimizer",  "data",      "communication", "other"};
  return kNames[static_cast<std::size_t>(work)];
}

WorkMeter::WorkMeter(std::function<void()> synchronize) : synchronize_(std::move(synchronize)) {}

WorkMeter* WorkMeter::current() {
  return current_meter;
}

Work WorkMeter::switch_to(Work work) {
  if (synchronize_) {
    synchronize_();
  }
  const Clock::time_point now = Clock::now();
  totals_[static_cast<std::size_t>(doing_)].seconds += std::chrono::duration<double>(now - since_).count();
  since_ = now;
  return std::exchange(doing_, work);
}

WorkRecording::WorkRecording(WorkMeter* meter) : meter_(meter), before_(std::exchange(current_meter, meter)) {
  if (meter != nullptr && meter->recordings_++ == 0) {
    meter->since_ = WorkMeter::Clock::now();
  }
}

WorkRecording::~WorkRecording() {
  if (meter_ != nullptr && --meter_->recordings_ == 0) {
    meter_->switch_to(Work::kOther);
  }
  current_meter = before_;
}

void WorkScope::begin(Work work, const WorkAmount& amount) {
  count_flops(amount.flops - amount.recomputed_flops);
  if (meter_ == nullptr) {
    return;
  }
  outer_ = meter_->switch_to(work);
  WorkTotal& total = meter_->totals_[static_cast<std::size_t>(work)];
  total.amount.flops += amount.flops;
  total.amount.bytes += amount.bytes;
  ++total.scopes;
}

}  // namespace rhea
