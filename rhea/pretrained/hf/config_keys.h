// An object of settings of which none may be passed over: refuse_others() names the keys that nobody has asked for.
#pragma once

#include "rhea/core/json_view.h"

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace rhea {

// The file name of a config that Rhea wrote to try out a family. An unknown key in it is always an error.
inline constexpr std::string_view kTrialConfigName = "trial config.json";

class ConfigKeys {
 public:
  explicit ConfigKeys(const JsonView& object) : object_(object) {}

  std::optional<JsonView> find(std::string_view name);  // none where it is missing or null
  bool is_null(std::string_view name);                  // there, and null
  JsonView required(std::string_view name);             // throws Error if it is missing

  // `otherwise` where the key is missing or null.
  std::int64_t count(std::string_view name, std::int64_t otherwise, std::int64_t least = 1);
  double positive(std::string_view name, std::optional<double> otherwise = {});  // must be there without one
  bool boolean(std::string_view name, bool otherwise);
  std::string string(std::string_view name, std::string_view otherwise);

  // Refuses every value but this one, given as JSON: models with another one compute something that Rhea does not.
  void expect(std::string_view name, std::string_view json);

  // Accepts all keys that start with one of these.
  void ignore(const std::vector<std::string_view>& prefixes);

  // Calls report_unknown_keys(). Keys whose value is null say nothing.
  void refuse_others(bool (*is_harmless)(std::string_view) = [](std::string_view) { return false; }) const;

 private:
  JsonView object_;
  std::set<std::string, std::less<>> known_;
};

// Tells whether a key of config.json concerns training, generation or other heads, or is a note of those who wrote the file.
bool is_harmless_key(std::string_view name);

}  // namespace rhea
