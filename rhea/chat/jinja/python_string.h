// Python's string functions, on UTF-8.
#pragma once

#include "rhea/chat/jinja/runtime.h"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace rhea::jinja {

bool is_python_space(std::int32_t code);  // str.isspace()

// Without any of `characters` at the ends; white space if it is not given.
std::string_view strip_left(std::string_view text, const std::optional<std::string>& characters);
std::string_view strip_right(std::string_view text, const std::optional<std::string>& characters);
std::string_view strip(std::string_view text, const std::optional<std::string>& characters);

// Refused for the few letters whose other case is more than one character, or depends on what stands around it.
std::string to_upper(std::string_view text);
std::string to_lower(std::string_view text);
std::string capitalize(std::string_view text);
// With capitals at the beginning of words: of runs of letters, as str.title(), or of what lies between spaces, - ( { [ <, as
// Jinja's filter.
std::string title(std::string_view text, bool of_letters);

// At the separator, or at runs of white space if it is not given; at most `at_most` times unless it is negative.
std::vector<Value> split(Run& run, std::string_view text, const std::optional<std::string>& separator, std::int64_t at_most);
std::vector<Value> rsplit(Run& run, std::string_view text, const std::optional<std::string>& separator, std::int64_t at_most);
std::vector<Value> split_lines(Run& run, std::string_view text, bool keep_ends);

std::string replace(Run& run, std::string_view text, std::string_view old, std::string_view by, std::int64_t at_most = -1);

std::int64_t find_substring(std::string_view text, std::string_view part);  // str.find()
std::string reverse_characters(std::string_view text);

// Where `part` begins in the text, in bytes, or npos; in linear time.
std::size_t find_bytes(std::string_view text, std::string_view part);

}  // namespace rhea::jinja
