// Checks what a call tells the user.
#pragma once

#include "rhea/core/error.h"

#include <gtest/gtest.h>

#include <functional>
#include <source_location>
#include <string>
#include <string_view>

namespace rhea::test {

// Returns the log, followed by "exit STATUS: MESSAGE" if the call throws an Error.
inline std::string messages_of(const std::function<void()>& call) {
  std::string ending;
  ::testing::internal::CaptureStderr();
  try {
    call();
  } catch (const Error& error) {
    ending = "exit " + std::to_string(error.status()) + ": " + error.what();
  } catch (const std::exception& error) {
    ADD_FAILURE() << "not an Error: " << error.what();
  }
  return ::testing::internal::GetCapturedStderr() + ending;
}

// In `pattern`, "*" stands for any text.
inline bool has_pattern(std::string_view text, std::string_view pattern) {
  const std::size_t star = pattern.find('*');
  const std::size_t found = text.find(pattern.substr(0, star));
  if (found == std::string_view::npos) {
    return false;
  }
  return star == std::string_view::npos || has_pattern(text.substr(found + star), pattern.substr(star + 1));
}

inline void expect_has(std::string_view text, std::string_view pattern,
                       std::source_location place = std::source_location::current()) {
  if (!has_pattern(text, pattern)) {
    ADD_FAILURE_AT(place.file_name(), place.line()) << "expected " << pattern << " in:\n" << text;
  }
}

inline void expect_lacks(std::string_view text, std::string_view pattern,
                         std::source_location place = std::source_location::current()) {
  if (has_pattern(text, pattern)) {
    ADD_FAILURE_AT(place.file_name(), place.line()) << "did not expect " << pattern << " in:\n" << text;
  }
}

// Joins `count` copies of the text, with each "#" replaced by the number of the copy.
inline std::string numbered(std::string_view text, int count, int first = 0) {
  std::string copies;
  for (int number = first; number < first + count; ++number) {
    for (const char character : text) {
      copies += character == '#' ? std::to_string(number) : std::string(1, character);
    }
  }
  return copies;
}

}  // namespace rhea::test
