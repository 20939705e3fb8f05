#include "rhea/optim/parameter_role.h"

#include <algorithm>
#include <ranges>

namespace rhea {
namespace {

bool has_layer_number(std::string_view name) {
  const auto is_number = [](const auto& part) {
    return !part.empty() && std::ranges::all_of(part, [](char c) { return c >= '0' && c <= '9'; });
  };
  return std::ranges::any_of(std::views::split(name, '.'), is_number);
}

}  // namespace

ParameterRole role_of(std::string_view name, std::int64_t dimensions) {
  if (dimensions != 2) {
    return ParameterRole::kOther;
  }
  if (has_layer_number(name)) {
    return ParameterRole::kHiddenMatrix;
  }
  const bool is_embedding = name.find("embed") != std::string_view::npos || name.starts_with("wte.") || name.starts_with("wpe.");
  return is_embedding ? ParameterRole::kEmbedding : ParameterRole::kOther;
}

}  // namespace rhea
