#include "rhea/core/error.h"

#include "rhea/core/printable.h"

#include <execinfo.h>

namespace rhea {
namespace {

constexpr std::size_t kLongestMessage = 32 << 10;

}  // namespace

Error::Error(const std::string& message, ExitStatus status)
    : std::runtime_error(shortened(printable(message), kLongestMessage)), status_(status) {
  if (status == kExitFailed) {
    backtrace(stack_.data(), static_cast<int>(stack_.size()));
  }
}

void vfail(fmt::string_view format, fmt::format_args args) {
  throw InputError(fmt::vformat(format, args));
}

void vfail_usage(fmt::string_view format, fmt::format_args args) {
  throw UsageError(fmt::vformat(format, args));
}

}  // namespace rhea
