// Linux features that the headers of glibc 2.28, the oldest supported one, do not name. The numbers hold for x86-64 and aarch64.
#pragma once

namespace rhea {

inline constexpr long kSysCloseRange = 436;  // Linux 5.9

}  // namespace rhea
