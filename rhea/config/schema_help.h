#pragma once

#include <string_view>

namespace rhea {

// The help of the key `schema`, which several recipes have.
inline constexpr std::string_view kSchemaHelp =
    "constrain each response to JSON: the path or the text of a JSON schema, or json for any object; empty: no constraint";

inline constexpr std::string_view kConstrainCopiesHelp =
    "tables: an output that the training rows copy from their inputs can hold only text of the row's input; false in training "
    "also holds wherever the model is used";

}  // namespace rhea
