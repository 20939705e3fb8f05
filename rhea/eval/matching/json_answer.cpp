#include "rhea/eval/matching/json_answer.h"

#include "rhea/core/json_text.h"
#include "rhea/eval/matching/reference.h"

#include <nlohmann/json.hpp>

#include <cmath>
#include <cstdint>

namespace rhea {
namespace {

using AnswerJson = nlohmann::json;  // sorts the keys

std::optional<AnswerJson> parse_strictly(const std::string& text) {
  constexpr int kMaxDepth = 64;
  std::vector<std::set<std::string>> keys;  // of each open object
  bool is_acceptable = true;
  const auto inspect = [&](int depth, AnswerJson::parse_event_t event, const AnswerJson& parsed) {
    if (depth > kMaxDepth) {
      is_acceptable = false;
    } else if (event == AnswerJson::parse_event_t::object_start) {
      keys.emplace_back();
    } else if (event == AnswerJson::parse_event_t::object_end) {
      keys.pop_back();
    } else if (event == AnswerJson::parse_event_t::key) {
      is_acceptable = is_acceptable && keys.back().insert(parsed.get<std::string>()).second;
    }
    return true;
  };
  AnswerJson json = AnswerJson::parse(text, inspect, /*allow_exceptions=*/false);
  return is_acceptable && json.is_structured() ? std::optional(std::move(json)) : std::nullopt;
}

void normalize_scalar(AnswerJson& value) {
  constexpr double kLargestExactInteger = 0x1p53;
  if (value.is_string()) {
    value = comparable_text(value.get_ref<const std::string&>());
  } else if (value.is_number_float()) {
    const auto number = value.get<double>();
    if (number == std::trunc(number) && std::abs(number) <= kLargestExactInteger) {
      value = static_cast<std::int64_t>(number);
    }
  }
}

// NOLINTNEXTLINE(misc-no-recursion): the depth is limited
void normalize_and_list(AnswerJson& value, const std::string& path, JsonFields& fields) {
  if (!value.is_structured() || (value.empty() && !path.empty())) {
    normalize_scalar(value);
    fields.emplace(path, dump_json(value));
    return;
  }
  const std::string prefix = path.empty() ? "" : path + ".";
  for (const auto& member : value.items()) {
    normalize_and_list(member.value(), value.is_array() ? path + "[]" : prefix + member.key(), fields);
  }
}

}  // namespace

std::optional<JsonAnswer> read_json_answer(std::string_view text) {
  std::optional<AnswerJson> json = parse_strictly(comparable_text(text));
  if (!json) {
    return std::nullopt;
  }
  JsonAnswer answer;
  normalize_and_list(*json, "", answer.fields);
  answer.canonical = dump_json(*json);
  if (json->is_object()) {
    for (const auto& member : json->items()) {
      answer.keys.push_back(member.key());
    }
  }
  return answer;
}

std::optional<JsonAnswer> read_json_cells(std::string_view text) {
  std::optional<AnswerJson> json = parse_strictly(comparable_text(text));
  if (!json || !json->is_object()) {
    return read_json_answer(text);
  }
  std::erase_if(json->get_ref<AnswerJson::object_t&>(), [](const auto& member) { return member.second.is_null(); });
  return read_json_answer(dump_json(*json));
}

}  // namespace rhea
