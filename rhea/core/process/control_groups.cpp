#include "rhea/core/process/control_groups.h"

#include <fstream>
#include <sstream>

namespace rhea {

std::vector<ControlGroup> control_groups(const std::filesystem::path& root, const std::string& membership,
                                         std::string_view controller) {
  const std::string wanted = "," + std::string(controller) + ",";
  std::vector<ControlGroup> groups;
  std::istringstream lines(membership);
  for (std::string line; std::getline(lines, line);) {  // "4:cpu,memory:/docker", in version 2 "0::/job/step"
    const std::size_t first = line.find(':'), second = line.find(':', first + 1);
    if (second == std::string::npos) {
      continue;
    }
    const std::string controllers = line.substr(first + 1, second - first - 1);
    ControlGroup group{.folder = root, .is_version_2 = controllers.empty()};
    if (!group.is_version_2) {
      if (("," + controllers + ",").find(wanted) == std::string::npos) {
        continue;
      }
      std::error_code error;
      group.folder /= std::filesystem::exists(root / controller, error) ? controller : std::string_view(controllers);
    }
    groups.push_back(group);
    for (const auto& part : std::filesystem::path(line.substr(second + 1)).relative_path()) {
      group.folder /= part;
      groups.push_back(group);
    }
  }
  return groups;
}

std::string read_system_file(const std::filesystem::path& path) {
  const std::ifstream file(path);
  std::ostringstream text;
  text << file.rdbuf();
  return text.str();
}

}  // namespace rhea
