#include "tests/null_cuda/null_cuda.h"

#include <fcntl.h>
#include <unistd.h>

#include <bit>
#include <cstdlib>

namespace null_cuda {

std::int64_t setting(const char* name, std::int64_t otherwise) {
  const char* text = std::getenv(name);
  return text != nullptr ? std::stoll(text) : otherwise;
}

// Unbuffered, because the programs leave through _Exit().
void log_event(const std::string& line) {
  static const char* const path = std::getenv("NULL_CUDA_LOG");
  static const int file = ::open(path != nullptr ? path : "/dev/null", O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0644);
  if (::write(file, (line + "\n").data(), line.size() + 1) < 0) {
    std::abort();
  }
}

void log_launch(const std::string& line) {
  while (this_thread().hangs) {
    ::pause();
  }
  ++this_thread().launches;
  log_event(line);
}

ThreadState& this_thread() {
  thread_local ThreadState state;
  return state;
}

void* new_handle() {
  static std::atomic<std::uintptr_t> last = 4096;
  return std::bit_cast<void*>(last += 64);
}

}  // namespace null_cuda
