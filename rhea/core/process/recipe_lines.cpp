#include "rhea/core/process/recipe_lines.h"

#include <fmt/format.h>

#include <dlfcn.h>
#include <link.h>
#include <unistd.h>
#include <array>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <vector>

namespace rhea {
namespace {

// Returns the offsets of the calls that are in the executable, as words for addr2line.
std::string offsets_in_program(std::span<void* const> stack) {
  std::string words;
  for (const void* address : stack) {
    Dl_info info{};
    link_map* object = nullptr;
    if (dladdr1(address, &info, reinterpret_cast<void**>(&object), RTLD_DL_LINKMAP) != 0 && object->l_prev == nullptr) {
      words += fmt::format(" {:#x}", reinterpret_cast<std::uintptr_t>(address) - object->l_addr - 1);
    }
  }
  return words;
}

}  // namespace

std::string recipe_lines(std::span<void* const> stack) {
  const char* source = std::getenv("RHEA_RECIPE_SOURCE");
  const std::string offsets = source != nullptr ? offsets_in_program(stack) : "";
  if (offsets.empty()) {
    return {};
  }
  const std::string command = fmt::format("addr2line --inlines -e /proc/{}/exe{} 2>/dev/null", getpid(), offsets);
  std::FILE* output = popen(command.c_str(), "r");  // NOLINT(bugprone-command-processor): only numbers vary
  if (output == nullptr) {
    return {};
  }
  std::string lines;
  std::array<char, 8192> line{};
  while (std::fgets(line.data(), line.size(), output) != nullptr) {
    const std::filesystem::path place = line.data();
    const std::string name = place.filename();
    if (std::error_code ignored; equivalent(place.parent_path(), std::filesystem::absolute(source).parent_path(), ignored)) {
      lines += "\n  at " + name.substr(0, name.find_first_of(" \n", name.rfind(':')));
    }
  }
  pclose(output);
  return lines;
}

std::string recipe_lines(const std::string& backtrace) {
  std::vector<void*> stack;
  for (std::size_t at = backtrace.find("(0x"); at != std::string::npos; at = backtrace.find("(0x", at + 1)) {
    // NOLINTNEXTLINE(performance-no-int-to-ptr)
    stack.push_back(reinterpret_cast<void*>(std::strtoull(&backtrace[at + 1], nullptr, 16)));
  }
  return recipe_lines(stack);
}

}  // namespace rhea
