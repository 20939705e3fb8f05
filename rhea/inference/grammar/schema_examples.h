// Made-up responses to a JSON schema, from which a Drafter knows its keys and labels before the first real response.
#pragma once

#include "rhea/inference/grammar/grammar.h"

#include <set>
#include <string>
#include <vector>

namespace rhea {

class Tokenizer;
struct LinesShape;

struct SchemaExamples {
  std::uint64_t id = 0;
  std::vector<std::vector<std::int32_t>> responses = {};  // need not be valid
  std::set<std::int32_t> key_ends = {};                   // the tokens that hold the colon after a key
};

// Returns the same grammar, with the examples() of its schema if that is of an object.
std::shared_ptr<const Grammar> with_examples(std::shared_ptr<const Grammar> grammar, const std::string& schema,
                                             const Tokenizer& tokenizer);
// Lines get no made-up responses, but a Drafter learns their keys from the real ones.
std::shared_ptr<const Grammar> with_examples(std::shared_ptr<const Grammar> grammar, const LinesShape& lines,
                                             const Tokenizer& tokenizer);

}  // namespace rhea
