// nlohmann's parser and serializer, compiled once: a direct call of parse() or dump() costs its unit seconds.
// They throw nlohmann's exceptions. To read a user's JSON, prefer json_view.h, whose errors name the field.
#pragma once

#include <nlohmann/json_fwd.hpp>

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

namespace rhea {

bool is_valid_json(std::string_view text);
nlohmann::json parse_json(std::string_view text);
nlohmann::ordered_json parse_ordered_json(std::string_view text);
// Calls `check_depth` with the nesting depth as it goes, so that it can throw.
nlohmann::ordered_json parse_ordered_json(std::string_view text, const std::function<void(int)>& check_depth);

enum class InvalidUtf8 : std::uint8_t { kThrow, kReplace };
inline constexpr int kNoIndent = -1;  // all on one line

std::string dump_json(const nlohmann::json& json, int indent = kNoIndent, InvalidUtf8 invalid = InvalidUtf8::kThrow);
std::string dump_json(const nlohmann::ordered_json& json, int indent = kNoIndent, InvalidUtf8 invalid = InvalidUtf8::kThrow);

}  // namespace rhea
