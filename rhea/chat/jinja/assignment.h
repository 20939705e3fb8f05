// The left side of an assignment in {% set %}, {% for %} and {% with %}: name, space.name, or a, (b, c).
#pragma once

#include "rhea/chat/jinja/lexer.h"
#include "rhea/chat/jinja/runtime.h"

namespace rhea::jinja {

struct AssignmentTarget {
  std::string name;
  std::string attribute;                // set if `name` is a namespace
  std::vector<AssignmentTarget> parts;  // set if the value is unpacked

  void assign(Scope& scope, const Value& value) const;
};

AssignmentTarget parse_target(Tokens& tokens, bool allow_attribute, int depth = 0);

}  // namespace rhea::jinja
