// From a template's source to functions that render it.
#pragma once

#include "rhea/chat/jinja/expressions.h"

#include <functional>
#include <string>
#include <string_view>
#include <vector>

namespace rhea::jinja {

// How a statement ended: break and continue end those around it, up to the loop.
enum class Flow { kNext, kBreak, kContinue };

struct Statement {
  int line;
  std::function<Flow(Scope&)> execute;
};
using Statements = std::vector<Statement>;

Flow execute(const Statements& statements, Scope& scope);

struct SyntaxTree {
  Expressions expressions;
  Statements statements;
  bool has_generation = false;  // {% generation %} is in it
};

// What is not supported is refused by name. `name` is what messages call the template. Throws Error "name:line:
// what".
SyntaxTree parse(const std::string& name, std::string_view source);

}  // namespace rhea::jinja
