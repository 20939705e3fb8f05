#include "rhea/pretrained/hf/config_keys.h"

#include <utility>

namespace rhea {
namespace {

constexpr std::int64_t kLargestCount = std::int64_t{1} << 24;  // more than any model has; products of two fit

}  // namespace

std::optional<JsonView> ConfigKeys::find(std::string_view name) const {
  auto found = object_.find(name);
  return found && !found->is_null() ? std::move(found) : std::nullopt;
}

bool ConfigKeys::is_null(std::string_view name) const {
  const auto found = object_.find(name);
  return found && found->is_null();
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

void ConfigKeys::expect(std::string_view name, std::string_view json) const {
  const auto found = find(name);
  if (found && found->to_json() != json) {
    found->refuse("{} is not supported, only {}", found->to_json(), json);
  }
}

void ConfigKeys::expect_number(std::string_view name, double value) const {
  if (const auto found = find(name); found && found->number() != value) {
    found->refuse("{} is not supported, only {}", found->number(), value);
  }
}

}  // namespace rhea
