// JSON for responses. Requests are read with core/json_view.h, whose errors name the field.
#pragma once

#include <nlohmann/json.hpp>

#include <string>

namespace rhea::serve {

using Json = nlohmann::ordered_json;

// Replaces invalid UTF-8 instead of throwing.
inline std::string serialize(const Json& json) {
  return json.dump(-1, ' ', /*ensure_ascii=*/false, Json::error_handler_t::replace);
}

}  // namespace rhea::serve
