// Rewrites what pydantic, zod and older drafts of JSON Schema write into the forms that XGrammar enforces. A rewritten schema
// allows no value that the original forbids.
#pragma once

#include <nlohmann/json_fwd.hpp>

namespace rhea {

// Rewrites the tuples, records and missing type of one schema object, but not of its subschemas. `root` resolves references.
void rewrite_dialects(nlohmann::ordered_json& schema, const nlohmann::ordered_json& root);

// Turns each "oneOf" of objects that differ in a tag into an "anyOf", and makes the tag required.
void rewrite_tagged_unions(nlohmann::ordered_json& root);

}  // namespace rhea
