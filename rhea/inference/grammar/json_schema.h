// The part of JSON Schema that constrained decoding enforces. docs/serving.md lists it.
#pragma once

#include <nlohmann/json_fwd.hpp>

#include <cstddef>
#include <string>
#include <string_view>

namespace rhea {

inline constexpr std::size_t kMaxSchemaBytes = 64 << 10;
inline constexpr int kMaxSchemaDepth = 64;     // of JSON objects and arrays
inline constexpr int kMaxSchemaPatterns = 32;  // each can cost time at every token, while all other requests wait
inline constexpr std::string_view kAnyObjectSchema = R"({"type":"object"})";

// Returns the schema as XGrammar needs it, without annotations. Throws UsageError that names the place of any keyword that would
// be ignored, and for a schema beyond the limits.
nlohmann::ordered_json enforceable_schema(std::string_view text);

// Returns the schema of an object with nothing left but the names of its properties, and which are required.
std::string loosened_schema(std::string_view text);

}  // namespace rhea
