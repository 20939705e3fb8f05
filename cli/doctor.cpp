#include "cli/commands.h"
#include "cli/installation.h"
#include "rhea/core/error.h"
#include "rhea/metrics/memory.h"

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <thread>

namespace rhea::cli {
namespace {

std::string cpu_line(std::string_view key) {
  std::ifstream cpuinfo("/proc/cpuinfo");
  for (std::string line; std::getline(cpuinfo, line);) {
    if (line.starts_with(key)) {
      return line.substr(std::min(line.find(':') + 2, line.size()));
    }
  }
  return "";
}

std::string vector_instructions() {
  const std::string flags = " " + cpu_line("flags") + " ";
  std::string found;
  for (const char* name : {"avx2", "avx_vnni", "avx512f", "avx512_vnni", "avx512_bf16", "amx_bf16"}) {
    if (flags.find(fmt::format(" {} ", name)) != std::string::npos) {
      found += (found.empty() ? "" : ", ") + std::string(name);
    }
  }
  return found.empty() ? "none of avx2, avx_vnni, avx512f, avx512_vnni, avx512_bf16, amx_bf16" : found;
}

std::string rendezvous() {
  std::string text;
  for (const char* name : {"RANK", "LOCAL_RANK", "WORLD_SIZE", "MASTER_ADDR", "MASTER_PORT"}) {
    const char* value = std::getenv(name);
    text += fmt::format("  {:<14} {}\n", name, value != nullptr ? value : "not set");
  }
  const char* size = std::getenv("WORLD_SIZE");
  if (size == nullptr) {
    return text + "  -> one rank (rhea run --nproc N sets these for N)\n";
  }
  const bool complete =
      std::getenv("RANK") != nullptr && std::getenv("MASTER_ADDR") != nullptr && std::getenv("MASTER_PORT") != nullptr;
  return text + (complete ? "  -> complete\n" : "  -> incomplete: WORLD_SIZE needs RANK, MASTER_ADDR and MASTER_PORT too\n");
}

constexpr std::string_view kDoctorUsage =
    "usage: rhea doctor [--gpu]\n\n"
    "Shows this machine's CPU, memory, disk, GPUs and matmul throughput, and whether a launcher such as\n"
    "torchrun has set the variables that processes need to find each other.\n\n"
    "  rhea doctor\n\n"
    "  --gpu   compare the GPU's results with the CPU's instead of measuring, and print a report to send in.\n"
    "          Started by torchrun or srun, it also checks the collectives. Exits with 1 if a check fails.\n";

int doctor(Arguments& arguments) {
  const bool checks_gpu = take_flag(arguments, "--gpu");
  require_count(arguments, 0, kDoctorUsage);
  const double disk = static_cast<double>(std::filesystem::space(".").available) / (1 << 30);
  print(
      fmt::format("machine\n"
                  "  CPU            {}\n"
                  "  cores          {}\n"
                  "  instructions   {}\n"
                  "  memory         {:.1f} GiB\n"
                  "  disk here      {:.1f} GiB free\n"
                  "rendezvous\n"
                  "{}",
                  cpu_line("model name"), std::thread::hardware_concurrency(), vector_instructions(), total_memory_gib(), disk,
                  rendezvous()));
  std::fflush(stdout);
  exec_program(sibling_program("doctor"), checks_gpu ? Arguments{"--gpu"} : Arguments{});
}

}  // namespace

constexpr Command kDoctor = {"doctor", "show this machine's hardware and speed", kDoctorUsage, doctor, /*needs_arguments=*/false};

}  // namespace rhea::cli
