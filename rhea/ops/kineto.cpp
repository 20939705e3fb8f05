#include "rhea/ops/kineto.h"

#include "rhea/core/files.h"

#include <torch/csrc/autograd/profiler_kineto.h>

#include <set>

namespace rhea::ops {

namespace profiler = torch::autograd::profiler;

void start_kineto_trace() {
  const profiler::ProfilerConfig config(profiler::ProfilerState::KINETO, /*report_input_shapes=*/true, /*profile_memory=*/false,
                                        /*with_stack=*/false, /*with_flops=*/true, /*with_modules=*/false);
  const std::set activities = {profiler::ActivityType::CPU, profiler::ActivityType::CUDA};
  profiler::prepareProfiler(config, activities);
  profiler::enableProfiler(config, activities);
}

void discard_kineto_trace() {
  profiler::disableProfiler();
}

void save_kineto_trace(const std::filesystem::path& path) {
  const auto result = profiler::disableProfiler();
  make_folder(path.parent_path());
  result->save(path.string());
}

}  // namespace rhea::ops
