#include "rhea/pretrained/hf/config_keys.h"

#include <algorithm>
#include <utility>

namespace rhea {
namespace {

constexpr std::int64_t kLargestCount = std::int64_t{1} << 24;  // more than any model has; products of two fit

}  // namespace

std::optional<JsonView> ConfigKeys::find(std::string_view name) const {
  if (std::ranges::any_of(ignored_, [name](const std::string& prefix) { return name.starts_with(prefix); })) {
    return std::nullopt;
  }
  auto found = object_.find(name);
  return found && !found->is_null() ? std::move(found) : std::nullopt;
}

bool ConfigKeys::is_null(std::string_view name) const {
  const auto found = object_.find(name);
  return found && found->is_null();
}

JsonView ConfigKeys::required(std::string_view name) const {
  return object_[name];
}

std::int64_t ConfigKeys::count(std::string_view name, std::int64_t otherwise, std::int64_t least) const {
  const auto found = find(name);
  return found ? found->integer(least, kLargestCount) : otherwise;
}

double ConfigKeys::positive(std::string_view name, std::optional<double> otherwise) const {
  const auto found = find(name);
  if (!found && otherwise) {
    return *otherwise;
  }
  const JsonView value = found ? *found : object_[name];
  if (!(value.number() > 0)) {
    value.refuse("expected a number above 0");
  }
  return value.number();
}

bool ConfigKeys::boolean(std::string_view name, bool otherwise) const {
  const auto found = find(name);
  return found ? found->boolean() : otherwise;
}

std::string ConfigKeys::string(std::string_view name, std::string_view otherwise) const {
  const auto found = find(name);
  return std::string(found ? found->string() : otherwise);
}

void ConfigKeys::expect(std::string_view name, std::string_view json) const {
  const auto found = find(name);
  if (found && found->to_json() != json) {
    found->refuse("{} is not supported, only {}", found->to_json(), json);
  }
}

}  // namespace rhea
