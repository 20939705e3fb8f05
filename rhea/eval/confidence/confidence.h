// How probable a response is under the model, as a whole and field by field. calibration.h turns that into a probability of being
// right.
//
// Probabilities are the model's own, not renormalized over what a grammar allows. A constraint that the model obeys by itself
// therefore changes nothing, and a token that is forced on it lowers the confidence.
//
// How little the model expected a forced token says nothing if that only repairs the spelling of a value that the model chose, as
// in "Jacob|s|burg" for "Jacob|oby". About half of such rows are right, so the token counts half as much as the model's own.
#pragma once

#include <cstdint>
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
  std::vector<std::string> forced = {};  // the columns in which a constraint overruled the model
};

// Describes a table's response that was decoded greedily, so that any token but the likeliest was forced.
struct GreedyRow {
  std::vector<std::string> columns = {};  // none: it is no such response
};

enum class ResponseForm : std::uint8_t { kJson, kLines };

// Makes the engine return the log-probabilities that raw_confidence() needs for these fields.
void request_confidence(Request& request, std::span<const std::string> fields);

// Returns the probability of the response after any reasoning, and of each of these top-level fields of a JSON object, in their
// order. All are 0 for a response that was cut off, and those of the fields are 0 for one that is not an object. The
// `ignored` fields do not count for the response.
Confidence raw_confidence(const Tokenizer& tokenizer, const Completion& completion, std::span<const std::string> fields,
                          std::span<const std::string> ignored = {}, const GreedyRow& row = {},
                          ResponseForm form = ResponseForm::kJson);

}  // namespace rhea
