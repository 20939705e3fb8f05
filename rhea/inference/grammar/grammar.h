// What constrained decoding lets a model write. grammar_compiler.h makes grammars, and the inference engine follows them.
#pragma once

#include <cstdint>
#include <memory>
#include <span>

namespace rhea {

struct SchemaExamples;

// The position of one sequence in a grammar. One thread at a time.
class GrammarState {
 public:
  GrammarState() = default;
  GrammarState(const GrammarState&) = delete;
  GrammarState& operator=(const GrammarState&) = delete;
  virtual ~GrammarState() = default;

  // Advances if the token may come next, and returns whether it may. An end token may come once the text is complete.
  virtual bool accept(std::int32_t token) = 0;
  // Sets the logits of the tokens that may not come next to -infinity.
  virtual void mask(std::span<float> logits) = 0;
};

// Any thread may use it.
class Grammar {
 public:
  Grammar() = default;
  Grammar(const Grammar&) = delete;
  Grammar& operator=(const Grammar&) = delete;
  virtual ~Grammar() = default;

  [[nodiscard]] virtual std::unique_ptr<GrammarState> start() const = 0;
  // Returns what the engine drafts tokens from, or null.
  [[nodiscard]] virtual const SchemaExamples* examples() const { return nullptr; }
};

}  // namespace rhea
