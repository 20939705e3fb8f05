// The expressions of a template: parsed by Jinja's grammar into functions that compute them.
#pragma once

#include "rhea/chat/jinja/lexer.h"
#include "rhea/chat/jinja/runtime.h"

#include <deque>
#include <functional>

namespace rhea::jinja {

struct Expression {
  int line;
  std::function<Value(Scope&)> compute;

  Value evaluate(Scope& scope) const {
    const int outer_line = scope.run.enter(line);
    Value value = compute(scope);
    scope.run.leave(outer_line);
    return value;
  }
};

// All of a template's. They point to those that they are made of: trees of any depth are freed without recursion.
using Expressions = std::deque<Expression>;

// Reads an expression, up to what cannot belong to it; `with_condition`: also `a if b else c`. Refuses what is not supported.
const Expression* parse_expression(Tokens& tokens, Expressions& expressions, bool with_condition = true);
// Also reads a tuple without parentheses: a, b.
const Expression* parse_tuple(Tokens& tokens, Expressions& expressions, bool with_condition = true);

// Reads the name of a filter and its arguments.
using Filter = std::function<Value(Scope&, Value)>;
Filter parse_filter(Tokens& tokens, Expressions& expressions);

}  // namespace rhea::jinja
