// A library for LD_PRELOAD that runs an unchanged program as if on another x86 CPU. Linux makes CPUID trap, and a signal handler
// answers it. Another handler executes the instructions that the host lacks, at some microseconds each.
//
//   OTHER_CPU         a name from cpu_model.cpp
//   OTHER_CPU_BROKEN  the mnemonics of instructions that give wrong results (optional)
//   OTHER_CPU_COUNTS  an existing file with a uint64 per counted Operation, to which all processes add (optional)
//
// An instruction that the host has runs natively, so it is neither counted, broken nor rejected. The process exits with status 77
// if CPUID cannot trap.
#include "cpu_model.h"
#include "instruction.h"
#include "tile_unit.h"
#include "vector_unit.h"

#include <asm/prctl.h>
#include <dlfcn.h>
#include <fcntl.h>
#include <link.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <bit>
#include <csignal>
#include <cstdarg>
#include <cstdio>
#include <span>

namespace other_cpu {
namespace {

constexpr int kExitUsage = 2;
constexpr int kExitUnsupported = 77;

constexpr std::array<std::uint8_t, 2> kCpuid = {0x0f, 0xa2};
constexpr std::array<std::uint8_t, 2> kSyscall = {0x0f, 0x05};
constexpr std::array<std::uint8_t, 3> kXgetbv = {0x0f, 0x01, 0xd0};
constexpr greg_t kTrapFlag = 0x100;
constexpr long kStateWithTiles = 0x602e7;  // XCR0 of a system that saves AVX-512 and AMX registers

struct AddressRange {
  std::uintptr_t begin = 0;
  std::uintptr_t end = 0;
};

struct Settings {
  const CpuModel* model = nullptr;
  std::string_view broken;
  std::span<std::uint64_t> counts;
  XsaveOffsets offsets = {};
  AddressRange librhea;
  long (*libc_syscall)(long, ...) = nullptr;
};

// Signal handlers take no arguments of ours. start() writes the settings once.
constinit Settings settings;
[[gnu::tls_model("initial-exec")]] constinit thread_local TileUnit tile_unit;
[[gnu::tls_model("initial-exec")]] constinit thread_local int steps_left = 0;

[[noreturn]] void exit_with(int status, const char* message) {
  dprintf(STDERR_FILENO, "other_cpu: %s\n", message);
  _exit(status);
}

bool set_cpuid_traps(bool traps) {
  return settings.libc_syscall(SYS_arch_prctl, ARCH_SET_CPUID, traps ? 0L : 1L) == 0;
}

bool is_next(const mcontext_t& context, std::span<const std::uint8_t> code) {
  return std::mismatch(code.begin(), code.end(), next_code(context)).first == code.end();
}

// A program asks XGETBV whether the system supports AMX, soon after CPUID's leaf 1. XGETBV cannot trap, so the thread goes there
// in single steps.
void step_to_xgetbv(mcontext_t& context) {
  steps_left = 200;
  context.gregs[REG_EFL] |= kTrapFlag;
}

void on_single_step(mcontext_t& context) {
  if (is_next(context, kXgetbv) && static_cast<std::uint32_t>(context.gregs[REG_RCX]) == 0) {
    context.gregs[REG_RAX] = kStateWithTiles;
    context.gregs[REG_RDX] = 0;
    context.gregs[REG_RIP] += kXgetbv.size();
    steps_left = 0;
  }
  --steps_left;
  if (steps_left <= 0 || is_next(context, kSyscall)) {  // which might block the signal
    context.gregs[REG_EFL] &= ~kTrapFlag;
  }
}

void answer_cpuid(mcontext_t& context) {
  set_cpuid_traps(false);
  Cpuid answer = host_cpuid(context.gregs[REG_RAX], context.gregs[REG_RCX]);
  set_cpuid_traps(true);
  set_features(*settings.model, answer);
  // libtorch sees the host's vendor, since it reads the sizes of caches from leaves that only that vendor has.
  const auto caller = static_cast<std::uintptr_t>(context.gregs[REG_RIP]);
  if (settings.librhea.begin <= caller && caller < settings.librhea.end) {
    set_vendor(*settings.model, answer);
  }
  context.gregs[REG_RAX] = answer.eax;
  context.gregs[REG_RBX] = answer.ebx;
  context.gregs[REG_RCX] = answer.ecx;
  context.gregs[REG_RDX] = answer.edx;
  context.gregs[REG_RIP] += kCpuid.size();
  if (settings.model->amx && answer.leaf == 1) {
    step_to_xgetbv(context);
  }
}

bool has_instruction(const CpuModel& model, const Instruction& instruction) {
  switch (instruction.extension) {
    case Extension::kVnni: return instruction.is_evex ? model.avx512_vnni : model.avx_vnni;
    case Extension::kBFloat16: return instruction.is_evex && model.avx512_bf16;
    case Extension::kAmx: return !instruction.is_evex && model.amx;
  }
  return false;
}

// Returns false if the next instruction is not one to emulate, or faults on the model too.
bool emulate_next(mcontext_t& context) {
  const std::optional<Instruction> instruction = decode(context);
  if (!instruction || !has_instruction(*settings.model, *instruction)) {
    return false;
  }
  const bool is_broken = settings.broken.find(instruction->mnemonic) != std::string_view::npos;
  if (instruction->extension != Extension::kAmx) {
    execute_on_vectors(*instruction, context, settings.offsets, is_broken);
  } else if (!tile_unit.execute(*instruction, is_broken)) {
    return false;
  }
  if (const auto index = static_cast<std::size_t>(instruction->operation); index < settings.counts.size()) {
    ++std::atomic_ref(settings.counts[index]);
  }
  context.gregs[REG_RIP] += static_cast<greg_t>(instruction->length);
  return true;
}

void on_signal(int number, siginfo_t* /*info*/, void* saved) {
  mcontext_t& context = static_cast<ucontext_t*>(saved)->uc_mcontext;
  if (number == SIGTRAP) {
    on_single_step(context);
  } else if (number == SIGSEGV && is_next(context, kCpuid)) {
    answer_cpuid(context);
  } else if (number == SIGILL && emulate_next(context)) {
    while (emulate_next(context)) {  // the signal costs more than the instruction
    }
  } else {
    const std::uint8_t* code = next_code(context);
    dprintf(STDERR_FILENO, "other_cpu: a fault at the code %02x %02x %02x %02x %02x\n", code[0], code[1], code[2], code[3],
            code[4]);
    std::signal(number, SIG_DFL);  // the instruction faults again, and ends the process
  }
}

int find_librhea(dl_phdr_info* library, std::size_t /*size*/, void* range) {
  if (!std::string_view(library->dlpi_name).ends_with("/librhea.so")) {
    return 0;
  }
  for (const auto& segment : std::span(library->dlpi_phdr, library->dlpi_phnum)) {
    if (segment.p_type == PT_LOAD && (segment.p_flags & PF_X) != 0) {
      const std::uintptr_t begin = library->dlpi_addr + segment.p_vaddr;
      *static_cast<AddressRange*>(range) = {begin, begin + segment.p_memsz};
    }
  }
  return 1;
}

std::span<std::uint64_t> map_counts(const char* path) {
  if (*path == '\0') {
    return {};
  }
  const int file = open(path, O_RDWR);
  void* counts = mmap(nullptr, kCountedOperations * sizeof(std::uint64_t), PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
  if (counts == MAP_FAILED) {
    exit_with(kExitUsage, "cannot map the file OTHER_CPU_COUNTS");
  }
  close(file);
  return {static_cast<std::uint64_t*>(counts), kCountedOperations};
}

// getenv() does not work before libc has started.
const char* value_after(std::string_view prefix, char** environment) {
  for (; *environment != nullptr; ++environment) {
    if (std::string_view(*environment).starts_with(prefix)) {
      return *environment + prefix.size();
    }
  }
  return "";
}

[[gnu::constructor]] void start(int /*argc*/, char** /*argv*/, char** environment) {
  settings.libc_syscall = reinterpret_cast<long (*)(long, ...)>(dlsym(RTLD_NEXT, "syscall"));
  settings.model = find_model(value_after("OTHER_CPU=", environment));
  if (settings.model == nullptr) {
    exit_with(kExitUsage, "OTHER_CPU must name a model of cpu_model.cpp");
  }
  settings.broken = value_after("OTHER_CPU_BROKEN=", environment);
  settings.counts = map_counts(value_after("OTHER_CPU_COUNTS=", environment));
  settings.offsets = host_xsave_offsets();
  dl_iterate_phdr(find_librhea, &settings.librhea);

  struct sigaction action{};
  action.sa_sigaction = on_signal;
  action.sa_flags = SA_SIGINFO;
  for (const int number : {SIGILL, SIGSEGV, SIGTRAP}) {
    sigaction(number, &action, nullptr);
  }
  if (!set_cpuid_traps(true)) {
    exit_with(kExitUnsupported, "this machine cannot make CPUID trap (cpuid_fault)");
  }
}

// Grants the permission to use AMX, for which libtorch asks Linux. The emulated tiles need nothing from the kernel.
long answer_syscall(long number, const std::array<long, 6>& arguments) {
  constexpr int kGetPermission = 0x1022;      // ARCH_GET_XCOMP_PERM
  constexpr int kRequestPermission = 0x1023;  // ARCH_REQ_XCOMP_PERM
  if (number == SYS_arch_prctl && settings.model->amx) {
    const auto request = static_cast<int>(arguments[0]);
    if (request == kGetPermission) {
      *std::bit_cast<long*>(arguments[1]) = kStateWithTiles;
      return 0;
    }
    if (request == kRequestPermission) {
      return 0;
    }
  }
  return settings.libc_syscall(number, arguments[0], arguments[1], arguments[2], arguments[3], arguments[4], arguments[5]);
}

}  // namespace
}  // namespace other_cpu

extern "C" [[gnu::visibility("default")]] long syscall(long number, ...) noexcept {
  std::array<long, 6> arguments{};
  std::va_list list;
  va_start(list, number);
  for (long& argument : arguments) {
    argument = va_arg(list, long);
  }
  va_end(list);
  return other_cpu::answer_syscall(number, arguments);
}
