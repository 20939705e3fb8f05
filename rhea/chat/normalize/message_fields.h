// Accessors for messages, which are immutable Jinja dictionaries.
#pragma once

#include "rhea/chat/jinja/value.h"

#include <array>
#include <initializer_list>
#include <string>
#include <string_view>
#include <vector>

namespace rhea {

inline constexpr std::array<std::string_view, 3> kReasoningKeys = {"reasoning_content", "thinking", "reasoning"};
inline constexpr std::string_view kThinkOpen = "<think>";
inline constexpr std::string_view kThinkClose = "</think>";

// Returns None if the key is missing or `object` is not a dictionary.
jinja::Value get_field(const jinja::Value& object, std::string_view key);
// Returns the first of these fields that is not None.
jinja::Value first_field(const jinja::Value& object, std::initializer_list<std::string_view> keys);
// Returns an empty view unless the field is a string. `object` must outlive the view.
std::string_view string_field(const jinja::Value& object, std::string_view key);
// Returns no items unless the field is a list.
std::vector<jinja::Value> list_field(const jinja::Value& object, std::string_view key);
// Returns a copy of the dictionary with the field set. Keeps the order of the keys.
jinja::Value with_field(const jinja::Value& object, std::string_view key, const jinja::Value& value);

jinja::Value make_text_part(std::string_view text);
// Tells whether the content is a list of {"type": "text", "text": ...}.
bool has_text_parts(const jinja::Value& message);
// Returns the content as one string: parts concatenated, structured content as JSON.
std::string content_text(const jinja::Value& message);

// Returns where </think> ends the reasoning in a response's content; npos if that has none, or only mentions the tag.
std::size_t inline_thought_end(std::string_view content);
// Returns the message's reasoning, from one of kReasoningKeys or from a response's content.
std::string reasoning_of(const jinja::Value& message);
inline bool has_reasoning(const jinja::Value& message) {
  return !reasoning_of(message).empty();
}
jinja::Value without_reasoning(jinja::Value message);

std::vector<std::size_t> indices_of(const std::vector<jinja::Value>& messages, bool (*is_wanted)(const jinja::Value&));

// Tells whether the message has weight 0, which excludes it from the loss.
bool is_masked(const jinja::Value& message);

}  // namespace rhea
