#include "rhea/core/process/descriptor_limit.h"

#include "rhea/core/error.h"

#include <sys/resource.h>

#include <algorithm>
#include <filesystem>
#include <iterator>

namespace rhea {
namespace {

// Returns 0 without /proc.
std::int64_t count_open_descriptors() {
  std::error_code ignored;
  return std::distance(std::filesystem::directory_iterator("/proc/self/fd", ignored), {});
}

}  // namespace

void reserve_descriptors(int ranks, std::int64_t per_rank) {
  constexpr std::int64_t kSpare = 24;  // for listeners, event loops and the run's files
  constexpr rlim_t kAmple = 65536;     // the hard limit can be a billion, and some programs close every possible descriptor
  rlimit limit{};
  if (getrlimit(RLIMIT_NOFILE, &limit) != 0) {
    return;
  }
  const auto needed = static_cast<rlim_t>(count_open_descriptors() + (ranks * per_rank) + kSpare);
  const rlimit raised{.rlim_cur = std::clamp(std::max(2 * needed, kAmple), limit.rlim_cur, limit.rlim_max),
                      .rlim_max = limit.rlim_max};
  if (setrlimit(RLIMIT_NOFILE, &raised) == 0) {
    limit = raised;
  }
  if (limit.rlim_cur < needed) {
    fail_usage(
        "connecting {} ranks needs at least {} open files, but the limit is {}. Raise the hard limit (ulimit -Hn) to {} or more",
        ranks, needed, limit.rlim_cur, 4 * needed);
  }
}

}  // namespace rhea
