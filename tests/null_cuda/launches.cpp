// A launch checks its grid and shared memory, and logs the kernel's name.
#include "rhea/ops/device/kernels/arguments.h"
#include "tests/null_cuda/null_cuda.h"

#include <cstring>
#include <string_view>
#include <unordered_map>
#include <utility>

namespace null_cuda {

struct Dim3 {
  unsigned x, y, z;
};

// The start of cudaLaunchConfig_t.
struct LaunchConfig {
  Dim3 grid, block;
  std::size_t shared_bytes;
  void* stream = nullptr;
};

namespace {

constexpr int kInvalidConfiguration = 9;

// Filled while libraries load.
std::unordered_map<const void*, const char*>& kernel_names() {
  static auto* const names = new std::unordered_map<const void*, const char*>;
  return *names;
}

LaunchConfig& pushed_config() {
  thread_local LaunchConfig config{};
  return config;
}

int launch(std::string_view name, const LaunchConfig& config) {
  log_launch("kernel " + std::string(name.substr(0, 80)));
  const auto [x, y, z] = config.grid;
  const bool is_valid = x > 0 && y > 0 && z > 0 && y <= 65535 && z <= 65535 &&
                        config.block.x * config.block.y * config.block.z <= 1024 &&
                        std::cmp_less_equal(config.shared_bytes, max_shared_bytes());
  if (!is_valid) {
    return this_thread().last_error = kInvalidConfiguration;
  }
  return 0;
}

namespace kernels = rhea::ops::kernels;

// What Rhea's own kernels read and write, each operand once, as for ATen ops. The arguments do not tell the dtype, so weights
// and the KV cache count as 16-bit.
constexpr std::int64_t kElementBytes = 2;

std::int64_t bytes_moved(std::string_view kernel, const kernels::AdamWArguments& x) {
  const std::int64_t elements = std::int64_t{x.rows} * x.columns;
  const std::int64_t of_blocks = std::int64_t{x.rows} * x.blocks_per_row * (sizeof(kernels::BlockRanges) + 8);
  if (kernel == "adamw_32bit") {
    return elements * (3 * kElementBytes + 16);
  }
  return of_blocks + elements * (kernel == "adamw_ranges" ? kElementBytes + 2 : 3 * kElementBytes + 4);
}

// Every part counts as full.
std::int64_t bytes_moved(std::string_view kernel, const kernels::DecodeArguments& x) {
  const std::int64_t queries = std::int64_t{4} * x.queries * x.heads * x.head_dim;
  const std::int64_t sums = std::int64_t{4} * x.num_parts * x.heads * (x.head_dim + 2);
  if (kernel == "decode_merge") {
    return sums + queries;
  }
  const std::int64_t per_key = kElementBytes * x.head_dim * (x.heads / x.heads_per_thread) + std::int64_t{4} * x.heads + 8;
  return per_key * x.num_parts * kernels::kKeysPerPart + (kernel == "decode_scores" ? queries : sums);
}

template <class Arguments>
void log_own_kernel(const std::string& kernel, const void* arguments) {
  log_event("op " + kernel + " 1 " + std::to_string(bytes_moved(kernel, *static_cast<const Arguments*>(arguments))));
}

}  // namespace

// NOLINTBEGIN(bugprone-reserved-identifier): nvcc's generated code calls these
NULL_CUDA_SUCCEEDS(__cudaRegisterFatBinaryEnd)
NULL_CUDA_SUCCEEDS(__cudaUnregisterFatBinary)
NULL_CUDA_SUCCEEDS(__cudaRegisterVar)

extern "C" {

void* __cudaRegisterFatBinary() {
  return new_handle();
}

void __cudaRegisterFunction(void* /*binary*/, const void* kernel, const char* /*symbol*/, const char* name) {
  kernel_names()[kernel] = name;
}

int __cudaPushCallConfiguration(Dim3 grid, Dim3 block, std::size_t shared_bytes, void* stream) {
  pushed_config() = {grid, block, shared_bytes, stream};
  return 0;
}

int __cudaPopCallConfiguration(Dim3* grid, Dim3* block, std::size_t* shared_bytes, void** stream) {
  *grid = pushed_config().grid;
  *block = pushed_config().block;
  *shared_bytes = pushed_config().shared_bytes;
  *stream = pushed_config().stream;
  return 0;
}

int __cudaGetKernel(const void** handle, const void* kernel) {
  *handle = kernel;
  return 0;
}

int __cudaLaunchKernel(const void* kernel, Dim3 grid, Dim3 block, void** /*arguments*/, std::size_t shared_bytes) {
  return launch(kernel_names().at(kernel), {grid, block, shared_bytes});
}
// NOLINTEND(bugprone-reserved-identifier)

int cudaLaunchKernel(const void* kernel, Dim3 grid, Dim3 block, void** arguments, std::size_t shared_bytes) {
  return __cudaLaunchKernel(kernel, grid, block, arguments, shared_bytes);
}

int cudaLaunchKernelExC(const LaunchConfig* config, const void* kernel) {
  return launch(kernel_names().at(kernel), *config);
}

int cudaOccupancyMaxActiveBlocksPerMultiprocessorWithFlags(int* blocks) {
  *blocks = 2;
  return 0;
}

int cudaGetLastError() {
  return std::exchange(this_thread().last_error, 0);
}

int cudaPeekAtLastError() {
  return this_thread().last_error;
}

// What NVRTC has compiled comes through the driver. A function's handle is its name.
int cuModuleLoadData(void** module) {
  *module = new_handle();
  return 0;
}

int cuModuleGetFunction(const char** function, void* /*module*/, const char* name) {
  *function = ::strdup(name);
  return 0;
}

int cuLaunchKernel(const char* function, unsigned x, unsigned y, unsigned z, unsigned block_x, unsigned block_y, unsigned block_z,
                   unsigned shared_bytes, void* /*stream*/, void** arguments) {
  const std::string name = function;
  const int status = launch(name, {{x, y, z}, {block_x, block_y, block_z}, shared_bytes});
  if (name.starts_with("adamw_")) {
    log_own_kernel<kernels::AdamWArguments>(name, arguments[0]);
  } else if (name.starts_with("decode_")) {
    log_own_kernel<kernels::DecodeArguments>(name, arguments[0]);
  }
  return status;
}

}  // extern "C"
}  // namespace null_cuda
