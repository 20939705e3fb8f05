#include "rhea/core/failure.h"

#include "rhea/core/error.h"
#include "rhea/core/stop_signal.h"

namespace rhea {

std::optional<std::string> failure_of(const std::function<void()>& work) {
  try {
    work();
    return std::nullopt;
  } catch (const InputError& error) {
    throw_if_stop_requested();
    return error.what();
  }
}

}  // namespace rhea
