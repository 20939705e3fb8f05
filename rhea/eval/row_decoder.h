// The one path from a row to its response: held-out scoring, `rhea eval`, `rhea predict`, `rhea chat` and the server all take it.
// A default RowDecoder leaves a response free, for a model without a table.
#pragma once

#include "rhea/config/spec/dataset_spec.h"
#include "rhea/eval/confidence/confidence.h"
#include "rhea/inference/engine.h"
#include "rhea/inference/grammar/grammar_compiler.h"

namespace rhea {

// A command's max_new_tokens. Unless the user has given it, a table's own limit replaces it.
struct TokenLimit {
  std::int64_t tokens = 0;
  bool is_given = false;
  bool is_of_task = false;  // it is given by an example, not by the user

  template <class Config>
  static TokenLimit of(const Config& config) {
    return {.tokens = config.max_new_tokens,
            .is_given = config.has_given_limit || config.max_new_tokens != Config().max_new_tokens};
  }
};

struct RowPrompt {
  std::vector<std::int32_t> tokens = {};
  std::string text = {};
  std::string row = {};                 // the user message in that text
  std::string_view template_text = {};  // shows how the model marks its reasoning
};

struct RowDecoder {
  std::string schema = {};               // empty: none
  std::vector<std::string> copied = {};  // the outputs that can hold only text of the row
  std::vector<std::string> fields = {};  // of a JSON response, that get a confidence
  std::vector<std::string> prose = {};   // the fields that stay out of the row's confidence
  GreedyRow greedy = {};
  RowLengths longest = {};
  std::int64_t label_tokens = 0;                       // room for combinations of labels that no training row had
  std::int64_t closing_tokens = 0;                     // that complete any response of labels; 0: it may hold other text
  std::shared_ptr<const TableSpec> lines = {};         // the table, if the model writes it as lines
  std::shared_ptr<const LinesShape> lines_shape = {};  // which then stands for the schema

  static RowDecoder of_table(const TableSpec& table, bool constrains_copies, const DatasetSpec& spec = {});
  // Takes the dataset of a Description.
  static RowDecoder of_model(const DatasetConfig& trained);
  // Replaces the table's constraints and length by a user's schema, if that is not empty.
  [[nodiscard]] RowDecoder with_schema(const std::string& given) const;

  [[nodiscard]] bool is_constrained() const { return !schema.empty() || !copied.empty(); }
  [[nodiscard]] std::int64_t max_new_tokens(std::int64_t prompt_tokens, TokenLimit limit) const;
  // Returns `request`, which has the sampling options and the compiler's end tokens, with the row's prompt, grammar and limit.
  // A response of labels alone is closed at that limit instead of being cut off, unless the limit is the user's.
  [[nodiscard]] Request request(const RowPrompt& prompt, GrammarCompiler& compiler, TokenLimit limit, Request request) const;

  // Returns the response that is scored and split into cells, from the text that the model has written after its reasoning.
  // Lines become JSON, unless they are cut off.
  [[nodiscard]] std::string response(std::string_view decoded, bool is_cut_off) const;
  // Is raw. The request must have had request_confidence() for `fields`.
  [[nodiscard]] Confidence confidence(const Tokenizer& tokenizer, const Completion& completion, bool is_greedy = true) const;
};

// Warns if the schema that the user gave as `key` forces JSON on a model that has learned lines, and throws UsageError for a
// classifier. `trained` is a Description's.
void check_schema_fits_table(const DatasetConfig& trained, const std::string& schema, std::string_view key);

// Tells whether the text of an unconstrained response leaves the token out: it is special, and no mark that is parsed.
bool is_hidden_token(const Tokenizer& tokenizer, std::int32_t id, const ResponseFormat& format, bool parses_thoughts,
                     bool parses_calls);

}  // namespace rhea
