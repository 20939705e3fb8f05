// How probable a response is under the model, as a whole and field by field. calibration.h turns that into a probability of being
// right.
//
// Probabilities are the model's own, not renormalized over what a grammar allows. A constraint that the model obeys by itself
// therefore changes nothing, and a token that is forced on it lowers the confidence.
#pragma once

#include <span>
#include <string>
#include <vector>

namespace rhea {

class Tokenizer;
struct Completion;
struct Request;

struct FieldConfidence {
  std::string name;
  bool is_present = false;
  double value = 0;  // of the field's value, or of its absence
};

struct Confidence {
  double response = 0;
  std::vector<FieldConfidence> fields = {};
};

// Makes the engine return the log-probabilities that raw_confidence() needs for these fields.
void request_confidence(Request& request, std::span<const std::string> fields);

// Returns the probability of the response after any reasoning, and of each of these top-level fields of a JSON object, in their
// order. All are 0 for a response that was cut off, and those of the fields are 0 for one that is not an object. The
// `ignored` fields do not count for the response.
Confidence raw_confidence(const Tokenizer& tokenizer, const Completion& completion, std::span<const std::string> fields,
                          std::span<const std::string> ignored = {});

}  // namespace rhea
