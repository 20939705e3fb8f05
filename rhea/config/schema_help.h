#pragma once

#include <string_view>

namespace rhea {

// The help of the key `schema`, which several recipes have.
inline constexpr std::string_view kSchemaHelp =
    "constrain each response to JSON: the path or the text of a JSON schema, or json for any object; empty: no constraint";

}  // namespace rhea
