#include "rhea/hub/split_names.h"

#include <regex>

namespace rhea {

std::string split_keyword(const std::string& name) {
  static const std::regex keyword(
      R"((?:^|[-._ 0-9])(?:(train|training)|(validation|valid|dev|val)|(?:test|testing|eval|evaluation))(?![^-._ 0-9]))");
  std::smatch match;
  if (!std::regex_search(name, match, keyword)) {
    return "";
  }
  if (match[1].matched) {
    return "train";
  }
  return match[2].matched ? "validation" : "test";
}

std::string sharded_split(const std::filesystem::path& path) {
  static const std::regex sharded(R"((\w+(\.\w+)*)-\d{5}-of-\d{5}.*\..*)");
  const std::string name = path.filename().string();
  std::smatch match;
  return path.parent_path() == "data" && std::regex_match(name, match, sharded) ? match[1].str() : std::string();
}

}  // namespace rhea
