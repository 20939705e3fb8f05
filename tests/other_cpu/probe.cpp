// Executes and prints the vector instructions that Rhea would choose here. The emulator's counts then tell which of them the host
// lacks. /proc/cpuinfo cannot tell, since a hypervisor may hide an instruction that still runs.
#include <cstdio>

int main() {
  if (__builtin_cpu_supports("avx512vnni")) {
    asm volatile("vpdpbusd %%zmm0, %%zmm0, %%zmm0; vpdpwssd %%zmm0, %%zmm0, %%zmm0" : : : "xmm0");
    std::puts("vpdpbusd vpdpwssd");
  } else if (__builtin_cpu_supports("avxvnni")) {
    asm volatile("%{vex%} vpdpbusd %%ymm0, %%ymm0, %%ymm0; %{vex%} vpdpwssd %%ymm0, %%ymm0, %%ymm0" : : : "xmm0");
    std::puts("vpdpbusd vpdpwssd");
  }
  if (__builtin_cpu_supports("avx512bf16")) {
    asm volatile("vdpbf16ps %%zmm0, %%zmm0, %%zmm0; vcvtneps2bf16 %%zmm0, %%ymm0" : : : "xmm0");
    std::puts("vdpbf16ps vcvtneps2bf16");
  }
}
