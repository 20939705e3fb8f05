// Describes a ResponseShape in XGrammar's language of structural tags.
#pragma once

#include "rhea/inference/grammar/response_shape.h"

#include <string>

namespace rhea {

// Returns JSON. Throws UsageError for a schema that enforceable_schema() rejects.
std::string structural_tag(const ResponseShape& shape);

}  // namespace rhea
