#include "rhea/chat/jinja/assignment.h"

namespace rhea::jinja {
namespace {

AssignmentTarget parse_single_target(Tokens& tokens, bool allow_attribute, int depth) {
  AssignmentTarget target;
  if (tokens.skip("(")) {
    target = parse_target(tokens, allow_attribute, depth + 1);
    tokens.expect(")");
    return target;
  }
  target.name = tokens.expect(TokenKind::kName, "a name").text;
  if (allow_attribute && tokens.skip(".")) {
    target.attribute = tokens.expect(TokenKind::kName, "a name behind the dot").text;
  }
  if (target.attribute.starts_with('_')) {
    refuse("a namespace cannot hold {:?}: names that begin with an underscore are forbidden", target.attribute);
  }
  return target;
}

bool begins_target(const Token& token) {
  return token.is("(") || (token.kind == TokenKind::kName && !token.is("in"));
}

}  // namespace

AssignmentTarget parse_target(Tokens& tokens, bool allow_attribute, int depth) {
  constexpr int kDeepest = 100;
  if (depth > kDeepest) {
    refuse("the template is nested deeper than {}", kDeepest);
  }
  AssignmentTarget first = parse_single_target(tokens, allow_attribute, depth);
  if (!tokens.current().is(",")) {
    return first;
  }
  AssignmentTarget tuple;
  tuple.parts.push_back(std::move(first));
  while (tokens.skip(",") && begins_target(tokens.current())) {
    tuple.parts.push_back(parse_single_target(tokens, allow_attribute, depth));
  }
  return tuple;
}

void AssignmentTarget::assign(Scope& scope, const Value& value) const {
  if (!attribute.empty()) {
    const Value* object = scope.find(name);
    const auto* space = object == nullptr ? nullptr : object->get_if<std::shared_ptr<Namespace>>();
    if (space == nullptr || (*space)->is_loop) {
      refuse("{}.{} cannot be set: {} is not a namespace", name, attribute, name);
    }
    (*space)->values[attribute] = value;
    return;
  }
  if (parts.empty()) {
    scope.variables[name] = value;
    return;
  }
  require_defined(value);
  const std::vector<Value> values = scope.run.iterate(value);
  if (values.size() != parts.size()) {
    refuse("cannot unpack {} values into {} names", values.size(), parts.size());
  }
  for (std::size_t i = 0; i < parts.size(); ++i) {
    parts[i].assign(scope, values[i]);
  }
}

}  // namespace rhea::jinja
