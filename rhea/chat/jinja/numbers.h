// Python's conversions to numbers. Integers beyond 64 bits are rejected.
#pragma once

#include "rhea/chat/jinja/value.h"

namespace rhea::jinja {

// Return float(value) and int(value), or nothing if the value is no number. As in Jinja, "3.9" converts to the integer 3.
std::optional<double> convert_to_float(const Value& value);
std::optional<std::int64_t> convert_to_integer(const Value& value);

// Parses a literal such as 1_000, 0x1f or 1.5e-7.
Value parse_number_literal(std::string literal);

}  // namespace rhea::jinja
