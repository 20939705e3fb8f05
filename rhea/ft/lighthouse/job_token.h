// A secret that the lighthouse and the groups of a job share: without it, nobody takes part, reads a group's state or opens the
// status page.
#pragma once

#include <cstdlib>
#include <string>

namespace rhea::ft {

inline constexpr const char* kJobTokenVariable = "RHEA_JOB_TOKEN";

// Empty: the job has none, and whoever reaches the ports may do all that.
inline std::string job_token() {
  const char* token = std::getenv(kJobTokenVariable);
  return token == nullptr ? "" : token;
}

}  // namespace rhea::ft
