#include "rhea/ops/device/disabled_kernels.h"

#include "rhea/core/error.h"
#include "rhea/core/text.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <cstdlib>
#include <sstream>
#include <string>
#include <vector>

namespace rhea::ops {
namespace {

struct OptionalKernel {
  std::string_view name;  // for users
  std::string_view trial;
};

constexpr std::array<OptionalKernel, 9> kOptionalKernels = {{
    {.name = "flash_attention", .trial = "flash"},
    {.name = "efficient_attention", .trial = "efficient"},
    {.name = "decode_attention", .trial = "decode attention"},
    {.name = "grouped_matmul", .trial = "grouped_mm"},
    {.name = "rms_norm", .trial = "rms_norm"},
    {.name = "swiglu", .trial = "SwiGLU"},
    {.name = "dropout", .trial = "dropout"},
    {.name = "dequantization", .trial = "dequantization"},
    {.name = "adamw_8bit", .trial = "AdamW"},
}};

[[noreturn]] void refuse_kernel_name(std::string_view name) {
  std::vector<std::string_view> names(kOptionalKernels.size());
  std::ranges::transform(kOptionalKernels, names.begin(), &OptionalKernel::name);
  fail_usage("environment: RHEA_DISABLE_KERNELS has {:?}; expected some of {}", name, fmt::join(names, ","));
}

std::vector<std::string_view> disabled_trials() {
  const char* variable = std::getenv("RHEA_DISABLE_KERNELS");
  if (variable == nullptr) {
    return {};
  }
  std::istringstream names(variable);
  std::vector<std::string_view> trials;
  for (std::string name; std::getline(names, name, ',');) {
    const auto* kernel = std::ranges::find(kOptionalKernels, trimmed(name), &OptionalKernel::name);
    if (kernel == kOptionalKernels.end()) {
      refuse_kernel_name(name);
    }
    trials.push_back(kernel->trial);
  }
  return trials;
}

}  // namespace

bool is_kernel_disabled(std::string_view kernel) {
  return std::ranges::count(disabled_trials(), kernel) > 0;
}

void check_disabled_kernels() {
  disabled_trials();
}

}  // namespace rhea::ops
