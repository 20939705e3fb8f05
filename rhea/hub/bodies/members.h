// Looks into JSON of unknown shape. Nothing here throws, and any value may be asked for a member.
// Names match whatever their case and separators are, so "finish_reason" finds "finishReason".
#pragma once

#include "rhea/core/json_view.h"

#include <initializer_list>

namespace rhea {

using MemberNames = std::initializer_list<std::string_view>;

bool is_spelling_of(std::string_view written, MemberNames names);

// Tells whether the value has one of these members, null or not.
bool names_member(const JsonView& value, MemberNames names);
// Returns the first of these members that is not null.
std::optional<JsonView> find_member(const JsonView& value, MemberNames names);
// Returns the first of these members that is a string, number or boolean, as text; otherwise an empty string.
std::string scalar_member(const JsonView& value, MemberNames names);
// Returns no items unless the member is a list.
std::vector<JsonView> list_member(const JsonView& value, MemberNames names);

// Returns an object or a list as it is, and parses a string that holds one as JSON or as Python prints it. Returns nothing for
// other values. The view lives as long as the value, and until the parser's next use.
std::optional<JsonView> as_structure(const JsonView& value, JsonParser& parser);
std::optional<JsonView> parse_structure(std::string_view text, JsonParser& parser);

}  // namespace rhea
