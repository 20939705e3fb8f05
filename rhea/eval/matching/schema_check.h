// Checks a response against a JSON schema, where no grammar has enforced it.
#pragma once

#include <string>
#include <string_view>

namespace rhea {

// Returns the first thing that is wrong, or an empty text. It knows the keywords that constrained decoding does, and "not",
// "patternProperties" and "uniqueItems". Of the formats, it checks dates and UUIDs. Nothing fits a malformed schema.
std::string schema_violation(std::string_view schema, std::string_view response);

}  // namespace rhea
