// Compiles what a response must look like into a Grammar over a model's tokens.
//
//   GrammarCompiler compiler(*tokenizer, end_tokens);
//   request.grammar = compiler.compile({.json_schema = R"({"type": "object"})"});
#pragma once

#include "rhea/inference/grammar/grammar.h"
#include "rhea/inference/grammar/response_shape.h"

#include <memory>
#include <vector>

namespace rhea {

class Tokenizer;
struct ClosingRule;
struct LinesShape;

class GrammarCompiler {
 public:
  // The tokenizer must outlive the compiler. Nothing is loaded before the first compile(). `format` tells which special
  // tokens may be written.
  GrammarCompiler(const Tokenizer& tokenizer, std::vector<std::int32_t> end_tokens,
                  std::shared_ptr<const ResponseFormat> format = nullptr);
  GrammarCompiler(const GrammarCompiler&) = delete;
  GrammarCompiler& operator=(const GrammarCompiler&) = delete;
  ~GrammarCompiler();

  // Throws UsageError for a schema that is invalid, unsupported or beyond the limits. Any thread may call it. Recent grammars are
  // cached.
  std::shared_ptr<const Grammar> compile(const ResponseShape& shape);

  // Does the same, and restricts the values of the keys in `copied` to text of `input`. Without a schema, any key restricts the
  // whole response. Returns null if there are neither a schema nor keys.
  std::shared_ptr<const Grammar> compile_with_copies(const ResponseShape& shape, std::span<const std::string> copied,
                                                     std::string_view input);

  // Does the same for a table's response in lines, whose shape is internal.
  std::shared_ptr<const Grammar> compile_lines(const std::shared_ptr<const LinesShape>& shape, const ThoughtShape& thought,
                                               std::span<const std::string> copied, std::string_view input);

  // Makes a response end soon after the rule's length. The rule is internal.
  std::shared_ptr<const Grammar> with_closing(std::shared_ptr<const Grammar> grammar, const ClosingRule& rule);

 private:
  struct State;
  std::unique_ptr<State> state_;
};

}  // namespace rhea
