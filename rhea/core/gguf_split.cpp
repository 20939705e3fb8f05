#include "rhea/core/gguf_split.h"

#include "rhea/core/text.h"

#include <fmt/format.h>

#include <optional>
#include <string_view>

namespace rhea {
namespace {

struct SplitName {
  std::string stem;
  int number = 0, count = 0;

  std::string path_of(int part) const { return fmt::format("{}-{:05}-of-{:05}.gguf", stem, part, count); }
};

std::optional<SplitName> parse_split_name(std::string_view path) {
  constexpr std::string_view kForm = "-NNNNN-of-CCCCC.gguf";
  constexpr std::size_t kDigits = 5;
  if (path.size() < kForm.size()) {
    return std::nullopt;
  }
  const std::size_t stem = path.size() - kForm.size();
  const auto field = [&](char mark) { return parse_number<int>(path.substr(stem + kForm.find(mark), kDigits)).value_or(0); };
  const SplitName name{.stem = std::string(path.substr(0, stem)), .number = field('N'), .count = field('C')};
  return name.number >= 1 && name.number <= name.count && name.path_of(name.number) == path ? std::optional(name) : std::nullopt;
}

}  // namespace

std::vector<std::string> gguf_split_paths(const std::string& path) {
  const auto name = parse_split_name(path);
  if (!name) {
    return {path};
  }
  std::vector<std::string> paths;
  for (int part = 1; part <= name->count; ++part) {
    paths.push_back(name->path_of(part));
  }
  return paths;
}

std::string gguf_unsplit_path(const std::string& path) {
  const auto name = parse_split_name(path);
  return name ? name->stem + ".gguf" : path;
}

bool is_later_gguf_part(const std::string& path) {
  const auto name = parse_split_name(path);
  return name && name->number > 1;
}

}  // namespace rhea
