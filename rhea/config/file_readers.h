// Reads configuration files into a KeyTable. Errors name the file and the line.
#pragma once

#include <filesystem>
#include <map>
#include <set>
#include <string>

namespace rhea {

class KeyTable;

// A file that has been read, for callers that look at it several times.
struct ConfigFile {
  std::filesystem::path path;
  std::string text;
};

// Throws UsageError for a file that cannot be read, is over 1 MiB or not UTF-8.
ConfigFile load_config_file(const std::filesystem::path& path);

// TOML or YAML, by the file's extension: .toml, .yaml or .yml. Throws UsageError for any other file, a syntax error, and whatever
// KeyTable refuses.
void read_config_file(KeyTable& keys, const ConfigFile& file);

// The same from the file's text; the path is for messages.
void read_toml(KeyTable& keys, const std::string& path, const std::string& text);
void read_yaml(KeyTable& keys, const std::string& path, const std::string& text);

// Returns "section" and "section.key" for all that a file sets. Throws UsageError as read_config_file() does for its syntax.
std::set<std::string> read_config_names(const ConfigFile& file);
std::set<std::string> read_toml_names(const std::string& path, const std::string& text);
std::set<std::string> read_yaml_names(const std::string& path, const std::string& text);

// Returns each "section.key" of a TOML file with its value as TOML, whichever recipe or version declared the key.
std::map<std::string, std::string> read_toml_values(const std::filesystem::path& path);
std::map<std::string, std::string> read_toml_values(const std::string& path, const std::string& text);

}  // namespace rhea
