// The id of a tool call that came without one.
#pragma once

#include <fmt/format.h>

#include <string>

namespace rhea {

// It has nine letters and digits, as Mistral's templates demand.
inline std::string tool_call_id(std::size_t number) {
  return fmt::format("call{:05}", number);
}

}  // namespace rhea
