#pragma once

#include <chrono>

namespace rhea {

// Returns the time since this process was created, to a hundredth of a second. Zero if the system does not say.
std::chrono::duration<double> process_age();

}  // namespace rhea
