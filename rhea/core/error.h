// Errors that the world outside may cause: wrong input, a full disk, a lost peer.
//
// A message names the thing, the place, what was expected and what to do. Our own mistakes are assertions, not Errors.
// Errors never cross a thread: a thread catches, stores, and the owner rethrows.
#pragma once

#include <fmt/format.h>

#include <array>
#include <stdexcept>
#include <string>
#include <utility>

namespace rhea {

// Exit statuses of every program of ours. kExitPeerLost: nothing is wrong here, but another rank ended; look there for the cause.
enum ExitStatus : int { kExitDone = 0, kExitFailed = 1, kExitUsage = 2, kExitPeerLost = 3 };

// Failed while running (exit 1).
class Error : public std::runtime_error {
 public:
  // What the message quotes may come from anywhere: it is made printable, and one of gigabytes loses its middle.
  explicit Error(const std::string& message, ExitStatus status = kExitFailed);
  ExitStatus status() const { return status_; }
  // Returns the return addresses of the calls that led here, innermost first; null after the last.
  const std::array<void*, 48>& stack() const { return stack_; }

 private:
  ExitStatus status_;
  std::array<void*, 48> stack_ = {};
};

// An input is wrong or missing. Code that falls back to something else catches only this, so that a failing disk, a lost peer and
// a request to stop get through.
class InputError : public Error {
 public:
  using Error::Error;
};

// Wrong usage or configuration (exit 2): the user can fix it by changing what they typed or wrote.
class UsageError : public InputError {
 public:
  explicit UsageError(const std::string& message) : InputError(message, kExitUsage) {}
};

// Implement fail() and fail_usage() out of line, so that each of their many calls compiles to little code.
[[noreturn]] void vfail(fmt::string_view format, fmt::format_args args);
[[noreturn]] void vfail_usage(fmt::string_view format, fmt::format_args args);

// Throws an InputError (exit 1) with a formatted message: fail("{}: no such file", path).
template <class... Args>
[[noreturn]] void fail(fmt::format_string<Args...> format, Args&&... args) {
  vfail(format.get(), fmt::make_format_args(args...));
}

// Throws a UsageError (exit 2) with a formatted message.
template <class... Args>
[[noreturn]] void fail_usage(fmt::format_string<Args...> format, Args&&... args) {
  vfail_usage(format.get(), fmt::make_format_args(args...));
}

}  // namespace rhea
