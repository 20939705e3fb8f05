#include "rhea/ops/cpu/self_check/checked_kernels.h"

#include "rhea/core/log.h"
#include "rhea/ops/cpu/instruction_sets.h"
#include "rhea/ops/cpu/int16_gemm.h"
#include "rhea/ops/cpu/int8/int8_gemm.h"
#include "rhea/ops/cpu/int8/int8_kernels.h"
#include "rhea/ops/cpu/matmul/float_tiles.h"
#include "rhea/ops/cpu/self_check/sample_products.h"

#include <exception>
#include <string_view>

namespace rhea::ops::cpu {
namespace {

// The limits of largest_error(). Each is a few times what the format's rounding gives on the samples.
constexpr double kFloat32Tolerance = 1e-5;
constexpr double kBFloat16Tolerance = 3e-2;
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

// The VNNI form is compared with the plain one, whose rounding would otherwise hide small errors.
IntegerCheck check_integers(std::string_view name, double tolerance, SampleProducts (*multiply)(bool allows_vnni)) {
  const SampleProducts plain = multiply(/*allows_vnni=*/false);
  if (!is_close(name, plain, tolerance)) {
    return {.failed = true, .allows_vnni = false};
  }
  if (!has_avx512_vnni() && !has_avx_vnni()) {
    return {};
  }
  const SampleProducts vnni{.found = multiply(/*allows_vnni=*/true).found, .expected = plain.found};
  return {.allows_vnni = is_close(fmt::format("{} VNNI", name), vnni, kFloat32Tolerance)};
}

SampleProducts int16_samples(bool allows_vnni) {
  if (int16_kernels(allows_vnni) == nullptr) {
    return {};
  }
  return tile_samples(unchecked_int16_tiles(allows_vnni), GgmlType::kF32, GgmlType::kF32);
}

SampleProducts int8_samples(bool allows_vnni) {
  if (int8_kernels(allows_vnni) == nullptr) {
    return {};
  }
  return tile_samples(unchecked_int8_tiles(allows_vnni), GgmlType::kF32, GgmlType::kF32);
}

bool float_tiles_pass(std::string_view name, const TileKernel& kernel, GgmlType operands) {
  try {
    return is_close(name, tile_samples(kernel, operands, GgmlType::kF32), kFloat32Tolerance) &&
           is_close(name, tile_samples(kernel, operands, GgmlType::kBF16), kBFloat16Tolerance);
  } catch (const std::exception& error) {  // oneDNN can be switched off, or left out of libtorch
    const std::string_view message = error.what();
    warn_of_kernel(name, message.substr(0, message.find('\n')));
    return false;
  }
}

const TileKernel* choose_float32_tiles() {
#if defined(__x86_64__)
  if (multiplies_bfloat16() && float_tiles_pass("fp32 AVX-512", avx512_tiles(at::kFloat), GgmlType::kF32)) {
    return &avx512_tiles(at::kFloat);
  }
  if (has_avx512() && float_tiles_pass("fp32 oneDNN", onednn_tiles(at::kFloat), GgmlType::kF32)) {
    return &onednn_tiles(at::kFloat);
  }
  const bool has_avx2 = __builtin_cpu_supports("avx2") && __builtin_cpu_supports("fma");
  if (has_avx2 && float_tiles_pass("fp32 AVX2", avx2_tiles(), GgmlType::kF32)) {
    return &avx2_tiles();
  }
#endif
  return nullptr;
}

// Returns null without AVX512-BF16, or if the kernel fails.
const TileKernel* checked_avx512_bfloat16_tiles() {
#if defined(__x86_64__)
  static const bool passes =
      multiplies_bfloat16() && float_tiles_pass("bf16 AVX-512", avx512_tiles(at::kBFloat16), GgmlType::kBF16);
  if (passes) {
    return &avx512_tiles(at::kBFloat16);
  }
#endif
  return nullptr;
}

const TileKernel* choose_bfloat16_tiles() {
  if (!uses_bfloat16_instructions()) {  // which oneDNN may use beside AMX
    return checked_float32_tiles();
  }
  if (has_amx() && float_tiles_pass("bf16 AMX", onednn_tiles(at::kBFloat16), GgmlType::kBF16)) {
    return &onednn_tiles(at::kBFloat16);
  }
  return checked_avx512_bfloat16_tiles();
}

}  // namespace

IntegerCheck int16_check() {
  static const IntegerCheck check = check_integers("int16", kInt16Tolerance, int16_samples);
  return check;
}

IntegerCheck int8_check() {
  static const IntegerCheck check = check_integers("int8", kInt8Tolerance, int8_samples);
  return check;
}

IntegerCheck quantized_check() {
  static const IntegerCheck check = check_integers("quantized", kInt16Tolerance, quantized_samples);
  return check;
}

bool uses_bfloat16_instructions() {
  return checked_avx512_bfloat16_tiles() != nullptr;
}

const TileKernel* checked_float32_tiles() {
  static const TileKernel* const tiles = choose_float32_tiles();
  return tiles;
}

const TileKernel* checked_bfloat16_tiles() {
  static const TileKernel* const tiles = choose_bfloat16_tiles();
  return tiles;
}

void check_matmul_kernels() {
  int16_check();
  int8_check();
  quantized_check();
  checked_float32_tiles();
  checked_bfloat16_tiles();
}

}  // namespace rhea::ops::cpu
