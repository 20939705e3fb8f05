// Keeps code that reads the same data several times from saying the same several times.
#pragma once

#include "rhea/core/log.h"

#include <cstdint>
#include <set>
#include <string>

namespace rhea {

// Drops log lines of this thread while it lives, except for errors. The innermost filter decides.
class LogFilter {
 public:
  enum class Drops : std::uint8_t { kRepeatedWarnings, kAll };

  explicit LogFilter(Drops drops) : drops_(drops), outer_(std::exchange(innermost(), this)) {}
  LogFilter(const LogFilter&) = delete;
  LogFilter& operator=(const LogFilter&) = delete;
  ~LogFilter() { innermost() = outer_; }

  static bool passes(LogLevel level, std::string_view message) {
    LogFilter* filter = innermost();
    if (filter == nullptr || level == LogLevel::kError) {
      return true;
    }
    return filter->drops_ != Drops::kAll && (level != LogLevel::kWarning || filter->warnings_.emplace(message).second);
  }

 private:
  static LogFilter*& innermost() {
    thread_local LogFilter* filter = nullptr;
    return filter;
  }

  Drops drops_;
  LogFilter* outer_;
  std::set<std::string> warnings_;
};

}  // namespace rhea
