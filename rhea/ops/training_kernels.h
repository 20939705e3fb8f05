// Makes a pass without gradients round as a training pass does.
#pragma once

namespace rhea::ops {

// While one lives, is_inference() (gradient.h) is false on its thread.
class TrainingKernels {
 public:
  TrainingKernels();
  TrainingKernels(const TrainingKernels&) = delete;
  TrainingKernels& operator=(const TrainingKernels&) = delete;
  ~TrainingKernels();
};

}  // namespace rhea::ops
