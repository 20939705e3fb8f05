#include "rhea/chat/jinja/expressions.h"

#include "rhea/chat/jinja/builtins.h"
#include "rhea/chat/jinja/numbers.h"

#include <algorithm>

namespace rhea::jinja {
namespace {

using Node = const Expression*;

struct ArgumentList {  // (a, b, *more, name=c, **others)
  std::vector<Node> positional;
  Node more = nullptr;
  std::vector<std::pair<std::string, Node>> named;
  Node others = nullptr;

  // Behind `first`: of a filter or test, what it is applied to.
  Arguments evaluate(Scope& scope, std::vector<Value> first = {}) const {
    Arguments arguments{std::move(first), {}};
    for (const Node argument : positional) {
      arguments.positional.push_back(argument->evaluate(scope));
    }
    if (more != nullptr) {
      const Value list = more->evaluate(scope);
      require_defined(list);
      const std::vector<Value> items = scope.run.iterate(list);
      arguments.positional.insert(arguments.positional.end(), items.begin(), items.end());
    }
    for (const auto& [name, argument] : named) {
      arguments.named.emplace_back(name, argument->evaluate(scope));
    }
    if (others != nullptr) {
      const Value mapping = others->evaluate(scope);
      if (mapping.dictionary() == nullptr) {
        refuse("the argument after ** must be a mapping, not {}", mapping.kind());
      }
      scope.run.work(mapping.weight());
      std::ranges::copy(mapping.dictionary()->items, std::back_inserter(arguments.named));
    }
    return arguments;
  }
};

Value variable(const Scope& scope, const std::string& name) {
  constexpr std::string_view kOthers[] = {"cycler", "joiner", "lipsum", "self"};
  constexpr std::string_view kMacroNames[] = {"caller", "kwargs", "varargs"};
  if (const Value* value = scope.find(name)) {
    return *value;
  }
  if (const Builtin* function = find_function(name)) {
    const auto call = [function](Run& run, Arguments arguments) { return function->call(run, std::move(arguments)); };
    return Value::Variant(std::make_shared<const Callable>(Callable{call}));
  }
  if (std::ranges::count(kOthers, name) > 0 || (scope.in_macro && std::ranges::count(kMacroNames, name) > 0)) {
    refuse("{:?} is not supported", name);
  }
  return Value::undefined(fmt::format("{:?} is undefined", name));
}

struct Term {
  int line;
  std::string sign;
  const Expression* value;
};

// Templates spend much of their time on 'a' + b + 'c', so strings are appended to one buffer.
Value add_terms(Value sum, const std::vector<Term>& terms, Scope& scope) {
  using PlainString = std::shared_ptr<const std::string>;
  std::shared_ptr<std::string> buffer;  // of `sum`, while nothing else has seen it
  for (const Term& term : terms) {
    const int outer_line = scope.run.enter(term.line);
    const Value value = term.value->evaluate(scope);
    if (term.sign.front() == '+' && sum.get_if<PlainString>() != nullptr && value.get_if<PlainString>() != nullptr) {
      scope.run.work(sum.weight() + value.weight());
      if (buffer == nullptr) {
        buffer = std::make_shared<std::string>(*sum.string());
        sum = Value::Variant(PlainString(buffer));
      }
      *buffer += *value.string();
    } else {
      sum = calculate(scope.run, term.sign, sum, value);
      buffer.reset();
    }
    scope.run.leave(outer_line);
  }
  return sum;
}

// One function for each level of Jinja's grammar, from the loosest operators to the tightest.
class ExpressionParser {
 public:
  ExpressionParser(Tokens& tokens, Expressions& expressions) : tokens_(tokens), expressions_(expressions) {}

  Node expression(bool with_condition = true) {
    tokens_.enter_level();
    const int line = tokens_.current().line;
    Node value = disjunction();
    while (with_condition && tokens_.skip("if")) {
      const Node condition = disjunction();
      const Node otherwise = tokens_.skip("else") ? expression() : nullptr;
      value = make(line, [value, condition, otherwise](Scope& scope) {
        if (condition->evaluate(scope).truth()) {
          return value->evaluate(scope);
        }
        return otherwise != nullptr ? otherwise->evaluate(scope)
                                    : Value::undefined("the inline if-expression has no else and its condition is false");
      });
    }
    tokens_.leave_level();
    return value;
  }

  Node tuple(bool with_condition = true) {
    const int line = tokens_.current().line;
    std::vector<Node> parts = {expression(with_condition)};
    if (!tokens_.current().is(",")) {
      return parts.front();
    }
    while (tokens_.skip(",") && !ends_tuple(tokens_.current())) {
      parts.push_back(expression(with_condition));
    }
    return sequence(line, SequenceKind::kTuple, std::move(parts));
  }

  Filter filter() {
    const Builtin& builtin = find_filter(tokens_.current().text);
    tokens_.expect(TokenKind::kName, "the name of a filter");
    return [&builtin, list = tokens_.skip("(") ? arguments() : ArgumentList()](Scope& scope, Value value) {
      return apply_filter(scope.run, builtin, list.evaluate(scope, {std::move(value)}));
    };
  }

 private:
  static bool ends_tuple(const Token& token) {
    return token.kind == TokenKind::kPrintEnd || token.kind == TokenKind::kBlockEnd || token.is(")");
  }

  Node make(int line, std::function<Value(Scope&)> compute) {
    return &expressions_.emplace_back(Expression{line, std::move(compute)});
  }

  Node disjunction() { return logical("or", &ExpressionParser::conjunction); }
  Node conjunction() { return logical("and", &ExpressionParser::negation); }

  Node logical(std::string_view word, Node (ExpressionParser::*parse)()) {
    Node left = (this->*parse)();
    while (const Token* token = tokens_.skip_any({word})) {
      left = make(token->line, [left, decisive = word == "or", right = (this->*parse)()](Scope& scope) {
        Value value = left->evaluate(scope);
        return value.truth() == decisive ? value : right->evaluate(scope);
      });
    }
    return left;
  }

  Node negation() {
    const Token* token = tokens_.skip_any({"not"});
    if (token == nullptr) {
      return comparison();
    }
    tokens_.enter_level();
    const Node operand = negation();
    tokens_.leave_level();
    return make(token->line, [operand](Scope& scope) -> Value { return !operand->evaluate(scope).truth(); });
  }

  Node comparison() {  // a < b < c means a < b and b < c
    const Node first = sum();
    const int line = tokens_.current().line;
    std::vector<std::pair<std::string, Node>> chain;
    while (const Token* token = tokens_.skip_any({"==", "!=", "<", "<=", ">", ">=", "in", "not"})) {
      if (token->is("not")) {
        tokens_.expect("in");
      }
      chain.emplace_back(token->is("not") ? "not in" : token->text, sum());
    }
    if (chain.empty()) {
      return first;
    }
    return make(line, [first, chain = std::move(chain)](Scope& scope) -> Value {
      Value left = first->evaluate(scope);
      for (const auto& [operation, node] : chain) {
        Value right = node->evaluate(scope);
        if (!compare(scope.run, operation, left, right)) {
          return false;
        }
        left = std::move(right);
      }
      return true;
    });
  }

  Node sum() {
    const Node first = concatenation();
    std::vector<Term> terms;
    while (const Token* token = tokens_.skip_any({"+", "-"})) {
      terms.push_back({.line = token->line, .sign = token->text, .value = concatenation()});
    }
    if (terms.empty()) {
      return first;
    }
    return make(first->line, [first, terms](Scope& scope) { return add_terms(first->evaluate(scope), terms, scope); });
  }

  Node concatenation() { return binary({"~"}, &ExpressionParser::product); }
  Node product() { return binary({"*", "/", "//", "%"}, &ExpressionParser::power); }
  Node power() { return binary({"**"}, &ExpressionParser::operand); }  // left-associative, unlike Python's

  Node binary(std::initializer_list<std::string_view> operators, Node (ExpressionParser::*parse)()) {
    Node left = (this->*parse)();
    while (const Token* token = tokens_.skip_any(operators)) {
      left = make(token->line, [left, operation = token->text, right = (this->*parse)()](Scope& scope) {
        const Value value = left->evaluate(scope);
        return calculate(scope.run, operation, value, right->evaluate(scope));
      });
    }
    return left;
  }

  Node operand() { return filters_and_tests(signed_operand()); }

  Node signed_operand() {
    const Token* token = tokens_.skip_any({"-", "+"});
    if (token == nullptr) {
      return postfix(primary());
    }
    tokens_.enter_level();
    const Node operand = signed_operand();
    tokens_.leave_level();
    return make(token->line, [operand, sign = token->text](Scope& scope) -> Value {
      const Value value = operand->evaluate(scope);
      if (const double* number = value.get_if<double>()) {  // 0 - 0.0 would lose the sign
        return sign == "-" ? -*number : *number;
      }
      return calculate(scope.run, sign, 0, value);
    });
  }

  Node constant(int line, Value value) {
    return make(line, [value = std::move(value)](Scope&) { return value; });
  }

  Node primary() {
    const Token& token = tokens_.next();
    if (token.kind == TokenKind::kName) {
      return name_or_constant(token);
    }
    if (token.kind == TokenKind::kString) {
      std::string text = token.text;
      while (tokens_.current().kind == TokenKind::kString) {  // neighbours are one string
        text += tokens_.next().text;
      }
      return constant(token.line, std::move(text));
    }
    if (token.kind == TokenKind::kNumber) {
      return constant(token.line, parse_number_literal(token.text));
    }
    if (token.is("(")) {
      return parenthesised(token.line);
    }
    if (token.is("[")) {
      std::vector<Node> items;
      tokens_.read_list("]", [&] { items.push_back(expression()); });
      return sequence(token.line, SequenceKind::kList, std::move(items));
    }
    if (token.is("{")) {
      return dictionary(token.line);
    }
    refuse("expected an expression, not {:?}", token.text);
  }

  Node name_or_constant(const Token& token) {
    const std::string& name = token.text;
    if (name == "true" || name == "True" || name == "false" || name == "False") {
      return constant(token.line, name == "true" || name == "True");
    }
    if (name == "none" || name == "None") {
      return constant(token.line, Value());
    }
    return make(token.line, [name](Scope& scope) { return variable(scope, name); });
  }

  Node sequence(int line, SequenceKind kind, std::vector<Node> items) {
    return make(line, [kind, items = std::move(items)](Scope& scope) {
      std::vector<Value> values;
      for (const Node item : items) {
        values.push_back(item->evaluate(scope));
      }
      return Value::sequence(kind, std::move(values));
    });
  }

  Node parenthesised(int line) {
    const Node inside = tokens_.current().is(")") ? sequence(line, SequenceKind::kTuple, {}) : tuple();
    tokens_.expect(")");
    return inside;
  }

  Node dictionary(int line) {
    std::vector<std::pair<Node, Node>> items;
    tokens_.read_list("}", [&] {
      const Node key = expression();
      tokens_.expect(":");
      items.emplace_back(key, expression());
    });
    return make(line, [items](Scope& scope) {
      std::vector<std::pair<std::string, Value>> values;
      for (const auto& [key, item] : items) {
        const Value name = key->evaluate(scope);
        if (!name.is_string() && name.kind() != "int") {
          refuse("the keys of a dictionary must be strings or integers, not {}", name.kind());
        }
        scope.run.work(name.weight());
        values.emplace_back(Dictionary::stored_key(name), item->evaluate(scope));
      }
      return Value::dictionary(std::move(values));
    });
  }

  Node postfix(Node node) {  // .name [key] (arguments)
    while (const Token* token = tokens_.skip_any({".", "[", "("})) {
      if (token->is(".") && tokens_.current().kind == TokenKind::kNumber) {
        const Value index = parse_number_literal(tokens_.next().text);
        node = make(token->line, [node, index](Scope& scope) { return item(scope.run, node->evaluate(scope), index); });
      } else if (token->is(".")) {
        const std::string& name = tokens_.expect(TokenKind::kName, "a name behind the dot").text;
        node = member(node, name, token->line);
      } else {
        node = token->is("[") ? subscript(node, token->line) : call(node, token->line);
      }
    }
    return node;
  }

  Node member(Node owner, const std::string& name, int line) {
    if ((tokens_.following().is("append") || tokens_.following().is("pop")) && tokens_.skip(".")) {
      const std::string& method = tokens_.next().text;
      return make(line, [owner, name, method](Scope& scope) { return queue_method(owner->evaluate(scope), name, method); });
    }
    return make(line, [owner, name](Scope& scope) { return attribute(owner->evaluate(scope), name); });
  }

  Node subscript(Node object, int line) {
    std::array<Node, 3> bounds = {};
    std::size_t colons = 0;
    while (!tokens_.skip("]")) {
      if (colons < 2 && tokens_.skip(":")) {
        ++colons;
      } else if (bounds[colons] == nullptr && !tokens_.current().is(":")) {
        bounds[colons] = expression();
      } else {
        tokens_.expect("]");
      }
    }
    if (colons == 0 && bounds[0] == nullptr) {
      refuse("expected an index between [ and ]");
    }
    return make(line, [object, bounds, colons](Scope& scope) {
      const Value value = object->evaluate(scope);
      std::array<Value, 3> keys;
      for (std::size_t i = 0; i <= colons; ++i) {
        keys[i] = bounds[i] == nullptr ? Value() : bounds[i]->evaluate(scope);
      }
      return colons == 0 ? item(scope.run, value, keys[0]) : slice(scope.run, value, keys);
    });
  }

  Node call(Node callee, int line) {
    return make(line, [callee, arguments = arguments()](Scope& scope) {
      const Value value = callee->evaluate(scope);
      require_defined(value);
      const auto* callable = value.get_if<std::shared_ptr<const Callable>>();
      if (callable == nullptr) {
        refuse("a {} cannot be called", value.kind());
      }
      return (*callable)->call(scope.run, arguments.evaluate(scope));
    });
  }

  // Behind the opening bracket.
  ArgumentList arguments() {
    ArgumentList list;
    tokens_.read_list(")", [&] {
      if (tokens_.current().kind == TokenKind::kName && tokens_.following().is("=")) {
        const std::string& name = tokens_.next().text;
        tokens_.expect("=");
        list.named.emplace_back(name, expression());
      } else if (list.others == nullptr && tokens_.skip("**")) {
        list.others = expression();
      } else if (list.more != nullptr || !list.named.empty() || list.others != nullptr) {
        refuse("arguments without a name must come before those with a name or a *");
      } else if (tokens_.skip("*")) {
        list.more = expression();
      } else {
        list.positional.push_back(expression());
      }
    });
    return list;
  }

  Node filters_and_tests(Node node) {
    while (const Token* token = tokens_.skip_any({"|", "is", "("})) {
      if (token->is("|")) {
        node = make(token->line, [node, apply = filter()](Scope& scope) { return apply(scope, node->evaluate(scope)); });
      } else {
        node = token->is("is") ? test(node, token->line) : call(node, token->line);
      }
    }
    return node;
  }

  Node test(Node node, int line) {
    const bool negated = tokens_.skip("not");
    const Builtin& builtin = find_test(tokens_.current().text);
    tokens_.expect(TokenKind::kName, "the name of a test");
    ArgumentList list;
    if (tokens_.skip("(")) {
      list = arguments();
    } else if (builtin.required > 1) {  // x is divisibleby 3
      list.positional.push_back(postfix(primary()));
    }
    return make(line, [node, list = std::move(list), &builtin, negated](Scope& scope) -> Value {
      return builtin.call(scope.run, list.evaluate(scope, {node->evaluate(scope)})).truth() != negated;
    });
  }

  Tokens& tokens_;
  Expressions& expressions_;
};

}  // namespace

const Expression* parse_expression(Tokens& tokens, Expressions& expressions, bool with_condition) {
  return ExpressionParser(tokens, expressions).expression(with_condition);
}

const Expression* parse_tuple(Tokens& tokens, Expressions& expressions, bool with_condition) {
  return ExpressionParser(tokens, expressions).tuple(with_condition);
}

Filter parse_filter(Tokens& tokens, Expressions& expressions) {
  return ExpressionParser(tokens, expressions).filter();
}

}  // namespace rhea::jinja
