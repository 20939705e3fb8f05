#pragma once

#include <functional>
#include <optional>
#include <string>

namespace rhea {

// Runs `work`, and returns why it could not be done. A storage fault and a stop are thrown on.
std::optional<std::string> failure_of(const std::function<void()>& work);

}  // namespace rhea
