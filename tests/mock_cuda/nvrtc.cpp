// NVRTC and the driver, with the source text of Rhea's CUDA kernels compiled for the CPU. A program's machine code is its text.
#include "rhea/ops/device/kernels/arguments.h"
#include "tests/mock_cuda/mock_cuda.h"

#include <bit>
#include <cmath>
#include <cstring>
#include <string_view>

// NVRTC gets --fmad=false. Only x86-64's baseline has no fused multiply-add anyway.
#if !defined(__x86_64__) && !defined(__clang__)
#pragma GCC optimize("fp-contract=off")
#endif

#define RHEA_KERNEL void
#define RHEA_UNROLL

namespace mock_cuda::device_code {
namespace {

using namespace rhea::ops::kernels;
using std::isnan;
using std::min;

struct Coordinate {
  unsigned x = 0;
};
thread_local Coordinate blockIdx, blockDim, threadIdx;

// NOLINTBEGIN(bugprone-reserved-identifier, readability-duplicate-include)
float __uint_as_float(unsigned bits) {
  return std::bit_cast<float>(bits);
}

unsigned __float_as_uint(float value) {
  return isnan(value) ? 0x7FFFFFFFU : std::bit_cast<unsigned>(value);  // the NaN of a GPU's arithmetic
}

float half_bits_to_float(unsigned short bits) {
  return c10::Half(bits, c10::Half::from_bits());
}

#include "rhea/ops/device/fusions/dropout_kernel.h"
#include "rhea/ops/device/kernels/vectors_kernel.h"

namespace fp32 {
using Element = float;
#include "rhea/ops/device/kernels/adamw_kernel.h"
#include "rhea/ops/device/kernels/decode_kernel.h"
}  // namespace fp32

namespace bf16 {
using Element = BFloat16;
#include "rhea/ops/device/kernels/adamw_kernel.h"
#include "rhea/ops/device/kernels/decode_kernel.h"
}  // namespace bf16

namespace fp16 {
using Element = Half;
#include "rhea/ops/device/kernels/decode_kernel.h"
}  // namespace fp16
// NOLINTEND(bugprone-reserved-identifier, readability-duplicate-include)

template <class... T>
void move_to_host(T*&... pointers) {
  ((pointers = static_cast<T*>(host_address(pointers))), ...);
}

AdamWArguments host_arguments(AdamWArguments x, bool is_wrong) {
  move_to_host(x.weight, x.gradient, x.first, x.second, x.first_scales, x.second_scales, x.ranges);
  x.key_high += is_wrong ? 1 : 0;
  return x;
}

DecodeArguments host_arguments(DecodeArguments x, bool is_wrong) {
  move_to_host(x.query, x.keys, x.values, x.key_rows, x.parts, x.first_parts, x.sinks, x.scores, x.sums, x.softmax, x.output);
  x.scale *= is_wrong ? 2 : 1;
  return x;
}

struct Kernel {
  template <class Arguments>
  Kernel(const char* element_name, const char* kernel_name, void (*function)(Arguments))
      : element(element_name), name(kernel_name), run([=](unsigned blocks, const void* given) {
          const auto arguments =
              host_arguments(*static_cast<const Arguments*>(given), variable_names("MOCK_CUDA_WRONG", kernel_name));
          for (blockIdx.x = 0; blockIdx.x < blocks; ++blockIdx.x) {
            for (threadIdx.x = 0; threadIdx.x < blockDim.x; ++threadIdx.x) {
              function(arguments);
            }
          }
        }) {}

  std::string element;
  std::string name;
  std::function<void(unsigned blocks, const void* arguments)> run;
};

const Kernel* find_kernel(std::string_view text, const std::string& name) {
  static const std::vector<Kernel> kKernels = {
      {"float", "adamw_ranges", fp32::adamw_ranges},   {"BFloat16", "adamw_ranges", bf16::adamw_ranges},
      {"float", "adamw_8bit", fp32::adamw_8bit},       {"BFloat16", "adamw_8bit", bf16::adamw_8bit},
      {"float", "adamw_32bit", fp32::adamw_32bit},     {"BFloat16", "adamw_32bit", bf16::adamw_32bit},
      {"float", "decode_scores", fp32::decode_scores}, {"BFloat16", "decode_scores", bf16::decode_scores},
      {"float", "decode_values", fp32::decode_values}, {"BFloat16", "decode_values", bf16::decode_values},
      {"float", "decode_merge", fp32::decode_merge},   {"BFloat16", "decode_merge", bf16::decode_merge},
      {"Half", "decode_scores", fp16::decode_scores},  {"Half", "decode_values", fp16::decode_values},
      {"Half", "decode_merge", fp16::decode_merge}};
  const auto has = [text](const std::string& part) { return text.find(part) != std::string_view::npos; };
  for (const Kernel& kernel : kKernels) {
    if (kernel.name == name && has("RHEA_KERNEL " + name) && has("using Element = " + kernel.element)) {
      return &kernel;
    }
  }
  return nullptr;
}

}  // namespace

extern "C" {

int cudaSetDevice(int /*gpu*/) {
  return 0;
}

int cudaDeviceGetAttribute(int* value, int attribute) {
  constexpr int kCapabilityMajor = 75;
  const auto capability = static_cast<int>(setting("MOCK_CUDA_CAPABILITY", 90));
  *value = attribute == kCapabilityMajor ? capability / 10 : capability % 10;
  return 0;
}

int nvrtcCreateProgram(const char** program, const char* text) {
  *program = text;
  return 0;
}

int nvrtcCompileProgram() {
  return 0;
}

int nvrtcDestroyProgram() {
  return 0;
}

int nvrtcGetCUBINSize(const char* program, std::size_t* size) {
  *size = std::strlen(program) + 1;
  return 0;
}

int nvrtcGetCUBIN(const char* program, char* cubin) {
  std::memcpy(cubin, program, std::strlen(program) + 1);
  return 0;
}

int cuModuleLoadData(const char** module, const char* cubin) {
  *module = cubin;
  return 0;
}

int cuModuleGetFunction(const void** function, const char* module, const char* name) {
  constexpr int kNotFound = 500;
  *function = find_kernel(module, name);
  return *function == nullptr || variable_names("MOCK_CUDA_MISSING", name) ? kNotFound : 0;
}

int cuLaunchKernel(const void* function, unsigned blocks, unsigned /*y*/, unsigned /*z*/, unsigned threads, unsigned /*block_y*/,
                   unsigned /*block_z*/, unsigned /*shared_bytes*/, void* /*stream*/, void** arguments) {
  const auto& kernel = *static_cast<const Kernel*>(function);
  log_event(kernel.name);
  blockDim.x = threads;
  kernel.run(blocks, arguments[0]);
  return 0;
}

}  // extern "C"
}  // namespace mock_cuda::device_code
