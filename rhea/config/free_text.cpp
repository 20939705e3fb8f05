#include "rhea/config/free_text.h"

#include <algorithm>
#include <array>

namespace rhea {
namespace {

bool is_text_key(const Key& key) {
  return std::holds_alternative<std::string*>(key.field) || std::holds_alternative<std::vector<std::string>*>(key.field);
}

}  // namespace

bool is_free_text(const Key& key) {
  constexpr auto kNames = std::to_array<std::string_view>({"adapter.targets", "model.name", "model.flavor", "job.recipe"});
  return is_text_key(key) && key.limits.choices.empty() && std::ranges::count(kNames, key.full_name()) == 0;
}

std::set<std::string> keys_with_known_words(const KeyTable& keys) {
  std::set<std::string> names;
  for (const Key& key : keys.keys()) {
    if (is_text_key(key) && !is_free_text(key)) {
      names.insert(key.full_name());
    }
  }
  return names;
}

bool holds_any_text(std::string_view value) {
  return value.find_first_of("\"'") != std::string_view::npos && value != R"("")";
}

std::string_view value_for_message(std::string_view name, std::string_view value) {
  return name.ends_with("_command") && holds_any_text(value) ? R"("...")" : value;
}

}  // namespace rhea
