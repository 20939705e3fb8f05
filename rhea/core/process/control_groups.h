// Finds the control groups (cgroup v1 and v2) whose limits apply to a process.
#pragma once

#include <filesystem>
#include <string>
#include <string_view>
#include <vector>

namespace rhea {

struct ControlGroup {
  std::filesystem::path folder;  // may not exist: a container sees its own group as the root
  bool is_version_2 = false;
};

// Returns the groups that `membership` (the text of /proc/self/cgroup) names for a controller such as "cpu", and all their
// ancestors, below `root` (/sys/fs/cgroup).
std::vector<ControlGroup> control_groups(const std::filesystem::path& root, const std::string& membership,
                                         std::string_view controller);

// Returns the text of a file in /proc or /sys, or nothing if it cannot be read.
std::string read_system_file(const std::filesystem::path& path);

}  // namespace rhea
