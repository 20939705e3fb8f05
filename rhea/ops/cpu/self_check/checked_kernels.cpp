#include "rhea/ops/cpu/self_check/checked_kernels.h"

#include "rhea/core/error.h"
#include "rhea/core/log.h"
#include "rhea/ops/cpu/instruction_sets.h"
#include "rhea/ops/cpu/matmul/microkernel.h"
#include "rhea/ops/cpu/self_check/sample_products.h"

#include <exception>
#include <optional>
#include <string_view>

namespace rhea::ops::cpu {
namespace {

// The limits of largest_error(). Each is a few times what the format's rounding gives on the samples.
constexpr double kFloat32Tolerance = 1e-5;
constexpr double kInt16Tolerance = 1e-3;
constexpr double kInt8Tolerance = 0.15;

void warn_of_kernel(std::string_view kernel, std::string_view reason) {
  log_warning(
      "the {} matmul kernel failed the self-check ({}), so Rhea falls back to slower kernels. This CPU or this build may be "
      "faulty",
      kernel, reason);
}

bool is_close(std::string_view kernel, const SampleProducts& products, double tolerance) {
  const double error = products.largest_error();
  if (error <= tolerance) {
    return true;
  }
  warn_of_kernel(kernel, fmt::format("relative error {:.2g}", error));
  return false;
}

double tolerance_of(MatmulFormat format) {
  if (format == MatmulFormat::kInt8) {
    return kInt8Tolerance;
  }
  return format == MatmulFormat::kInt16 ? kInt16Tolerance : kFloat32Tolerance;
}

// A kernel is compared with the one before it, since the rounding of integers would otherwise hide small errors.
std::optional<GemmKernel> choose_kernel(MatmulFormat format) {
  std::optional<GemmKernel> chosen;
  std::vector<double> plainer;
  if (format != MatmulFormat::kFloat32 && checked_kernel(MatmulFormat::kFloat32) == nullptr) {
    return chosen;  // all share its loop
  }
  for (const GemmKernel& kernel : gemm_kernels(format)) {
    try {
      SampleProducts samples = gemm_samples(kernel);
      samples.expected = chosen ? plainer : samples.expected;
      if (!is_close(kernel.name, samples, chosen ? kFloat32Tolerance : tolerance_of(format))) {
        break;
      }
      plainer = samples.found;
      chosen = kernel;
    } catch (const std::exception& error) {  // oneDNN can be switched off, or left out of libtorch
      const std::string_view message = error.what();
      warn_of_kernel(kernel.name, message.substr(0, message.find('\n')));
    }
  }
  return chosen;
}

template <MatmulFormat format>
const GemmKernel* chosen_kernel() {
  static const std::optional<GemmKernel> kernel = choose_kernel(format);
  return kernel ? &*kernel : nullptr;
}

QuantizedCheck check_quantized() {
  const SampleProducts plain = quantized_samples(/*allows_vnni=*/false);
  if (!is_close("quantized", plain, kInt16Tolerance)) {
    return {.failed = true, .allows_vnni = false};
  }
  if (!has_avx512_vnni() && !has_avx_vnni()) {
    return {};
  }
  const SampleProducts vnni{.found = quantized_samples(/*allows_vnni=*/true).found, .expected = plain.found};
  return {.allows_vnni = is_close("quantized VNNI", vnni, kFloat32Tolerance)};
}

}  // namespace

const GemmKernel* checked_kernel(MatmulFormat format) {
  switch (format) {
    case MatmulFormat::kBFloat16: return chosen_kernel<MatmulFormat::kBFloat16>();
    case MatmulFormat::kInt16: return chosen_kernel<MatmulFormat::kInt16>();
    case MatmulFormat::kInt8: return chosen_kernel<MatmulFormat::kInt8>();
    default: return chosen_kernel<MatmulFormat::kFloat32>();
  }
}

void require_kernel(MatmulFormat format, c10::Device device) {
  const bool is_int8 = format == MatmulFormat::kInt8;
  const std::string_view name = is_int8 ? "int8" : "int16";
  if (device.is_cuda() || gemm_kernels(format).empty()) {
    fail_usage("the precision {} needs a CPU with {}: use auto on this device", name,
               is_int8 ? "AVX2 or Arm's dot product" : "SIMD instructions");
  }
  if (checked_kernel(format) == nullptr) {
    fail("the precision {} needs a matmul kernel that failed the self-check: use float32, or another machine", name);
  }
}

bool int16_is_faster() {
#if defined(__x86_64__)
  // Without VNNI, a multiply and an add replace two FMAs. That gains only with more than two vector pipes: not with AVX-512, and
  // not on AMD before Zen 3, which has a single integer multiplier.
  const bool is_early_amd = __builtin_cpu_is("amdfam15h") || __builtin_cpu_is("amdfam17h");
  const bool gains = has_avx512() ? has_avx512_vnni() : __builtin_cpu_supports("avx2") && !is_early_amd;
  return gains && checked_kernel(MatmulFormat::kInt16) != nullptr;
#else
  return false;
#endif
}

// AMX multiplies bf16 so fast that rotating and scaling would take what int8 saves.
bool int8_is_faster() {
  return has_int8_dot() && !has_amx() && checked_kernel(MatmulFormat::kInt8) != nullptr;
}

QuantizedCheck quantized_check() {
  static const QuantizedCheck check = check_quantized();
  return check;
}

bool uses_bfloat16_instructions() {
  return multiplies_bfloat16() && checked_kernel(MatmulFormat::kBFloat16) != nullptr;
}

void check_matmul_kernels() {
  for (const MatmulFormat format : {MatmulFormat::kInt16, MatmulFormat::kInt8, MatmulFormat::kBFloat16}) {
    checked_kernel(format);
  }
  quantized_check();
}

}  // namespace rhea::ops::cpu
