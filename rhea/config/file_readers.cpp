#include "rhea/config/file_readers.h"

#include "rhea/core/error.h"
#include "rhea/core/files.h"
#include "rhea/core/lower_case.h"
#include "rhea/core/utf8.h"

#include <algorithm>

namespace rhea {
namespace {

std::string read_text(const std::filesystem::path& path) {
  std::string text;
  try {
    text = read_file(path, /*max_bytes=*/1 << 20);
  } catch (const InputError& error) {
    throw UsageError(std::string("configuration: ") + error.what());  // exit 2: the user chose the file
  }
  if (text.starts_with("\xFF\xFE") || text.starts_with("\xFE\xFF")) {
    fail_usage("{}: the file is UTF-16; save it as UTF-8", path.string());
  }
  if (const std::size_t valid = std::min(valid_utf8_prefix(text), text.find('\0')); valid < text.size()) {
    const auto line = 1 + std::count(text.begin(), text.begin() + static_cast<std::ptrdiff_t>(valid), '\n');
    fail_usage("{}:{}: this line is not UTF-8 text", path.string(), line);
  }
  return text;
}

// Returns false for YAML.
bool is_toml(const std::filesystem::path& path) {
  const std::string extension = lower_case(path.extension().string());
  if (extension != ".toml" && extension != ".yaml" && extension != ".yml") {
    fail_usage("{}: a configuration must be a .toml or .yaml file", path.string());
  }
  return extension == ".toml";
}

}  // namespace

ConfigFile load_config_file(const std::filesystem::path& path) {
  is_toml(path);  // rejects other files before they are read
  return {.path = path, .text = read_text(path)};
}

void read_config_file(KeyTable& keys, const ConfigFile& file) {
  if (is_toml(file.path)) {
    read_toml(keys, file.path.string(), file.text);
  } else {
    read_yaml(keys, file.path.string(), file.text);
  }
}

std::set<std::string> read_config_names(const ConfigFile& file) {
  if (is_toml(file.path)) {
    return read_toml_names(file.path.string(), file.text);
  }
  return read_yaml_names(file.path.string(), file.text);
}

std::map<std::string, std::string> read_toml_values(const std::filesystem::path& path) {
  return read_toml_values(path.string(), read_text(path));
}

}  // namespace rhea
