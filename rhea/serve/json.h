// JSON for responses. Requests are read with core/json_view.h, whose errors name the field.
#pragma once

#include "rhea/core/json_text.h"

#include <nlohmann/json.hpp>

#include <string>

namespace rhea::serve {

using Json = nlohmann::ordered_json;

// Replaces invalid UTF-8 instead of throwing.
inline std::string serialize(const Json& json) {
  return dump_json(json, kNoIndent, InvalidUtf8::kReplace);
}

}  // namespace rhea::serve
