#include "rhea/core/json_text.h"

#include <nlohmann/json.hpp>

namespace rhea {
namespace {

nlohmann::json::error_handler_t error_handler(InvalidUtf8 invalid) {
  using Handler = nlohmann::json::error_handler_t;
  return invalid == InvalidUtf8::kReplace ? Handler::replace : Handler::strict;
}

}  // namespace

bool is_valid_json(std::string_view text) {
  return nlohmann::json::accept(text);
}

nlohmann::json parse_json(std::string_view text) {
  return nlohmann::json::parse(text);
}

nlohmann::ordered_json parse_ordered_json(std::string_view text) {
  return nlohmann::ordered_json::parse(text);
}

nlohmann::ordered_json parse_ordered_json(std::string_view text, const std::function<void(int)>& check_depth) {
  using Json = nlohmann::ordered_json;
  return Json::parse(text, [&check_depth](int depth, Json::parse_event_t /*event*/, Json& /*parsed*/) {
    check_depth(depth);
    return true;
  });
}

std::string dump_json(const nlohmann::json& json, int indent, InvalidUtf8 invalid) {
  return json.dump(indent, ' ', /*ensure_ascii=*/false, error_handler(invalid));
}

std::string dump_json(const nlohmann::ordered_json& json, int indent, InvalidUtf8 invalid) {
  return json.dump(indent, ' ', /*ensure_ascii=*/false, error_handler(invalid));
}

}  // namespace rhea
