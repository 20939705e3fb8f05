// Reads the keys of a config.json. As in transformers, a key that the family does not ask for is ignored.
#pragma once

#include "rhea/core/json_view.h"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace rhea {

class ConfigKeys {
 public:
  explicit ConfigKeys(const JsonView& object) : object_(object) {}

  [[nodiscard]] std::optional<JsonView> find(std::string_view name) const;                // none where it is missing or null
  [[nodiscard]] bool is_null(std::string_view name) const;                                // there, and null
  [[nodiscard]] JsonView required(std::string_view name) const { return object_[name]; }  // throws Error if it is missing

  // `otherwise` where the key is missing or null.
  [[nodiscard]] std::int64_t count(std::string_view name, std::int64_t otherwise, std::int64_t least = 1) const;
  [[nodiscard]] double positive(std::string_view name, std::optional<double> otherwise = {}) const;  // must be there without one
  [[nodiscard]] bool boolean(std::string_view name, bool otherwise) const { return object_.boolean(name, otherwise); }
  [[nodiscard]] std::string string(std::string_view name, std::string_view otherwise) const {
    return std::string(object_.string(name, otherwise));
  }

  // Refuses every value but this one, given as JSON: models with another one compute something that Rhea does not.
  void expect(std::string_view name, std::string_view json) const;
  void expect_number(std::string_view name, double value) const;

 private:
  JsonView object_;
};

}  // namespace rhea
