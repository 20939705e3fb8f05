#include "rhea/ops/device/kernels/launch.h"

#include <c10/core/DeviceGuard.h>
#include <c10/core/impl/DeviceGuardImplInterface.h>
#include <c10/util/ScopeExit.h>
#include <dlfcn.h>
#include <fmt/format.h>

#include <array>
#include <limits>
#include <map>
#include <mutex>
#include <string>
#include <tuple>

namespace rhea::ops {
namespace {

constexpr const char* kKernelPrelude =
#include "fusion_text/arguments.inc"
    R"cuda(
using namespace rhea::ops::kernels;
#define RHEA_KERNEL extern "C" __global__ void
#define RHEA_UNROLL _Pragma("unroll")
inline float half_bits_to_float(unsigned short bits) {
  float value;
  asm("cvt.f32.f16 %0, %1;" : "=f"(value) : "h"(bits));
  return value;
}
)cuda"
#include "fusion_text/vectors.inc"
    ;

// A function of NVRTC, the CUDA runtime or the driver. libtorch links the first two. Handles are void*, and enums int.
template <class... Parameters>
class CudaFunction {
 public:
  explicit CudaFunction(const char* name) : name_(name), address_(::dlsym(RTLD_DEFAULT, name)) {
    if (address_ == nullptr) {
      void* const driver = ::dlopen("libcuda.so.1", RTLD_LAZY);
      address_ = driver != nullptr ? ::dlsym(driver, name) : nullptr;
    }
    TORCH_CHECK(address_ != nullptr, "the CUDA libraries lack ", name);
  }

  int status_of(Parameters... arguments) const { return reinterpret_cast<int (*)(Parameters...)>(address_)(arguments...); }

  void operator()(Parameters... arguments) const {
    const int status = status_of(arguments...);
    TORCH_CHECK(status == 0, name_, " failed with CUDA error ", status);
  }

 private:
  const char* name_;
  void* address_;
};

std::string architecture_option(int gpu) {
  return fmt::format("--gpu-architecture=sm_{}", compute_capability(gpu));
}

const char* kernel_element_name(at::ScalarType dtype) {
  switch (dtype) {
    case at::kFloat: return "float";
    case at::kHalf: return "Half";
    case at::kBFloat16: return "BFloat16";
    default: TORCH_CHECK(false, "there is no kernel for ", dtype);
  }
}

std::string read_nvrtc_output(void* program, const char* size_function, const char* data_function) {
  const CudaFunction<void*, std::size_t*> get_size(size_function);
  const CudaFunction<void*, char*> get_data(data_function);
  std::size_t size = 0;
  get_size(program, &size);
  std::string data(size, '\0');
  get_data(program, data.data());
  return data;
}

// Returns machine code: a driver that is older than NVRTC would reject its PTX.
std::string compile_to_cubin(const std::string& text, int gpu) {
  using Strings = const char* const*;
  const CudaFunction<void**, const char*, const char*, int, Strings, Strings> create("nvrtcCreateProgram");
  const CudaFunction<void*, int, Strings> compile("nvrtcCompileProgram");
  const CudaFunction<void**> destroy("nvrtcDestroyProgram");
  void* program = nullptr;
  create(&program, text.c_str(), "rhea.cu", 0, nullptr, nullptr);
  const auto release = c10::make_scope_exit([&] { destroy.status_of(&program); });
  const std::string architecture = architecture_option(gpu);
  const std::array options = {architecture.c_str(), "--std=c++17", "-default-device", "--fmad=false", "-w"};
  TORCH_CHECK(compile.status_of(program, options.size(), options.data()) == 0,
              "NVRTC cannot compile it: ", read_nvrtc_output(program, "nvrtcGetProgramLogSize", "nvrtcGetProgramLog").c_str());
  return read_nvrtc_output(program, "nvrtcGetCUBINSize", "nvrtcGetCUBIN");
}

// Modules stay loaded until the process ends.
void* kernel_module(const char* source, at::ScalarType dtype, int gpu) {
  struct Module {
    std::string cubin;
    void* handle = nullptr;
  };
  static std::mutex mutex;
  static std::map<std::tuple<const char*, at::ScalarType, int>, Module> modules;
  const std::scoped_lock lock(mutex);
  Module& loaded = modules[{source, dtype, gpu}];
  if (loaded.handle == nullptr) {
    const CudaFunction<void**, const void*> load("cuModuleLoadData");
    const std::string text = fmt::format("{}using Element = {};\n{}", kKernelPrelude, kernel_element_name(dtype), source);
    loaded.cubin = compile_to_cubin(text, gpu);
    load(&loaded.handle, loaded.cubin.data());
  }
  return loaded.handle;
}

}  // namespace

void launch_kernel(const char* source, const char* kernel, const c10::TensorOptions& element, std::int64_t threads,
                   const void* arguments) {
  constexpr int kThreadsPerBlock = 128;
  static const CudaFunction<int> set_device("cudaSetDevice");
  static const CudaFunction<void**, void*, const char*> get_function("cuModuleGetFunction");
  static const CudaFunction<void*, unsigned, unsigned, unsigned, unsigned, unsigned, unsigned, unsigned, void*, const void**,
                            void**>
      launch("cuLaunchKernel");
  TORCH_CHECK(threads > 0 && threads <= std::numeric_limits<int>::max() - kThreadsPerBlock, "cannot launch ", threads,
              " threads");
  const c10::DeviceGuard guard(element.device());
  const c10::Device gpu = guard.current_device();
  set_device(gpu.index());  // gives this thread the context that the driver's functions need
  void* function = nullptr;
  get_function(&function, kernel_module(source, element.dtype().toScalarType(), gpu.index()), kernel);
  void* const stream = c10::impl::getDeviceGuardImpl(gpu.type())->getStream(gpu).native_handle();
  const auto blocks = static_cast<unsigned>((threads + kThreadsPerBlock - 1) / kThreadsPerBlock);
  launch(function, blocks, 1, 1, kThreadsPerBlock, 1, 1, 0, stream, &arguments, nullptr);
}

int compute_capability(int gpu) {
  constexpr int kCapabilityMajor = 75;
  constexpr int kCapabilityMinor = 76;
  const CudaFunction<int*, int, int> get_attribute("cudaDeviceGetAttribute");
  int major = 0;
  int minor = 0;
  get_attribute(&major, kCapabilityMajor, gpu);
  get_attribute(&minor, kCapabilityMinor, gpu);
  return (10 * major) + minor;
}

}  // namespace rhea::ops
