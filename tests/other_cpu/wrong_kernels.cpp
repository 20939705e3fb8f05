// A library for LD_PRELOAD that spoils the matmul kernels made of instructions that every host has, which the emulator cannot
// break. It takes the place of functions of librhea.so. WRONG_KERNELS lists which of int16, int8, quantized and avx2 do nothing.
#include "rhea/ops/cpu/int16_kernels.h"
#include "rhea/ops/cpu/int8/int8_kernels.h"
#include "rhea/ops/cpu/matmul/panel_kernels.h"
#include "rhea/ops/cpu/quantized_kernels.h"

#include <dlfcn.h>

#include <cstdlib>
#include <cstring>

namespace rhea::ops::cpu {
namespace {

bool is_wrong(const char* name) {
  const char* names = std::getenv("WRONG_KERNELS");
  return names != nullptr && std::strstr(names, name) != nullptr;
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

template <class Kernels>
const Kernels* spoil_if_listed(const char* name, const Kernels* kernels) {
  if (kernels == nullptr || !is_wrong(name)) {
    return kernels;
  }
  static const Kernels spoiled = [&] {
    Kernels copy = *kernels;
    copy.multiply = do_nothing;
    return copy;
  }();
  return &spoiled;
}

}  // namespace

const Int16Kernels* int16_kernels(bool allows_vnni) {
  return spoil_if_listed("int16", original<int16_kernels>()(allows_vnni));
}

const Int8Kernels* int8_kernels(bool allows_vnni) {
  return spoil_if_listed("int8", original<int8_kernels>()(allows_vnni));
}

const QuantizedKernels* quantized_kernels(GgmlType type, bool allows_vnni) {
  return spoil_if_listed("quantized", original<quantized_kernels>()(type, allows_vnni));
}

void multiply_panel_avx2(const PanelTask<float>& task) {
  if (!is_wrong("avx2")) {
    original<multiply_panel_avx2>()(task);
  }
}

}  // namespace rhea::ops::cpu
