// A library for LD_PRELOAD that spoils the matmul kernels made of instructions that every host has, which the emulator cannot
// break. It takes the place of functions of librhea.so. WRONG_KERNELS lists which of fp32, int16, int8 and quantized do nothing.
#include "rhea/ops/cpu/matmul/microkernel.h"
#include "rhea/ops/cpu/quantized_kernels.h"

#include <dlfcn.h>

#include <cstdlib>

namespace rhea::ops::cpu {
namespace {

bool is_wrong(std::string_view name) {
  const char* names = std::getenv("WRONG_KERNELS");
  return names != nullptr && std::string_view(names).find(name) != std::string_view::npos;
}

// Returns the function of librhea.so that has the same name.
template <auto replacement>
auto original() {
  static void* const address = [] {
    Dl_info symbol{};
    dladdr(reinterpret_cast<void*>(replacement), &symbol);
    return dlsym(RTLD_NEXT, symbol.dli_sname);
  }();
  return reinterpret_cast<decltype(replacement)>(address);
}

template <class... Arguments>
void do_nothing(Arguments... /*arguments*/) {}

}  // namespace

std::vector<GemmKernel> gemm_kernels(MatmulFormat format) {
  std::vector<GemmKernel> kernels = original<gemm_kernels>()(format);
  if (!kernels.empty() && is_wrong(kernels.front().name)) {
    kernels.front().add_rows = do_nothing;
  }
  return kernels;
}

const QuantizedKernels* quantized_kernels(GgmlType type, bool allows_vnni) {
  const QuantizedKernels* kernels = original<quantized_kernels>()(type, allows_vnni);
  if (kernels == nullptr || !is_wrong("quantized")) {
    return kernels;
  }
  static const QuantizedKernels spoiled{kernels->quantize, do_nothing};
  return &spoiled;
}

}  // namespace rhea::ops::cpu
