// The one path from a row to its cells: held-out scoring, `rhea eval`, `rhea predict` and the server all decode with it.
#pragma once

#include "rhea/config/spec/table_spec.h"
#include "rhea/eval/confidence/confidence.h"
#include "rhea/inference/grammar/grammar_compiler.h"

namespace rhea {

struct RowDecoder {
  std::string schema = {};               // empty: none
  std::vector<std::string> copied = {};  // the outputs that can hold only text of the row
  std::vector<std::string> fields = {};  // of a JSON response, that get a confidence
  std::vector<std::string> prose = {};   // the fields that stay out of the row's confidence

  static RowDecoder of_table(const TableSpec& table, bool constrains_copies);
  // Replaces the table's constraints by a user's schema, if that is not empty.
  [[nodiscard]] RowDecoder with_schema(const std::string& given) const;

  [[nodiscard]] bool is_constrained() const { return !schema.empty() || !copied.empty(); }
  // `row` is the user message in the rendered `prompt`, and `template_text` shows how the model marks its reasoning.
  [[nodiscard]] std::shared_ptr<const Grammar> grammar(GrammarCompiler& compiler, std::string_view prompt,
                                                       std::string_view template_text, std::string_view row) const;
  // Is raw. The request must have had request_confidence() for `fields`.
  [[nodiscard]] Confidence confidence(const Tokenizer& tokenizer, const Completion& completion) const;
};

}  // namespace rhea
