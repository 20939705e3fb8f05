// RHEA_DISABLE_KERNELS=NAME,NAME turns off GPU kernels that have a slower replacement. docs/installation.md lists the names.
#pragma once

#include <string_view>

namespace rhea::ops {

// Takes the name of a Trial or a Fusion, or "rms_norm".
bool is_kernel_disabled(std::string_view kernel);

// Throws UsageError for a name that no kernel has.
void check_disabled_kernels();

}  // namespace rhea::ops
