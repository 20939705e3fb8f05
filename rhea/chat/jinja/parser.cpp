#include "rhea/chat/jinja/parser.h"

#include "rhea/chat/jinja/builtins.h"
#include "rhea/core/error.h"

#include <algorithm>
#include <array>
#include <initializer_list>

namespace rhea::jinja {
namespace {

using Node = const Expression*;

// The left side of an assignment in {% set %}, {% for %} and {% with %}: name, space.name, or a, (b, c).
struct AssignmentTarget {
  std::string name;
  std::string attribute;                // set if `name` is a namespace
  std::vector<AssignmentTarget> parts;  // set if the value is unpacked

  void assign(Scope& scope, const Value& value) const {
    if (!attribute.empty()) {
      const Value* object = scope.find(name);
      Namespace* space = object == nullptr ? nullptr : object->shared<Namespace>();
      if (space == nullptr || space->is_loop) {
        refuse("{}.{} cannot be set: {} is not a namespace", name, attribute, name);
      }
      space->values[attribute] = value;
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
};

// What the statements print, as a text.
std::string capture(const Statements& body, Scope& scope) {
  std::string text;
  std::string* const outer = scope.run.redirect(&text);
  execute(body, scope);
  scope.run.redirect(outer);
  return text;
}

Flow print_value(const Value& value, Run& run) {
  run.work(value.weight());
  run.print(to_text(value));
  return Flow::kNext;
}

// The members of the variable `loop` that change. They are looked up once.
class LoopTurn {
 public:
  explicit LoopTurn(NamedValues& loop) {
    std::ranges::transform(kNames, members_.begin(), [&loop](const char* name) { return &loop[name]; });
  }

  void describe(const std::vector<Value>& values, std::size_t i) const {
    const auto& [index, index0, revindex, revindex0, length, first, last, previtem, nextitem] = members_;
    const auto done = static_cast<std::int64_t>(i), all = std::ssize(values);
    *index = done + 1;
    *index0 = done;
    *revindex = all - done;
    *revindex0 = all - done - 1;
    *length = all;
    *first = done == 0;
    *last = done + 1 == all;
    *previtem = i > 0 ? values[i - 1] : Value::undefined("there is no previous item");
    *nextitem = i + 1 < values.size() ? values[i + 1] : Value::undefined("there is no next item");
  }

 private:
  static constexpr std::array kNames = {"index", "index0", "revindex", "revindex0", "length",
                                        "first", "last",   "previtem", "nextitem"};
  std::array<Value*, kNames.size()> members_ = {};
};

struct For {  // {% for names in items if condition %} {% else %}
  AssignmentTarget target;
  Node items;
  Node condition;  // may be null
  Statements body, otherwise;

  Flow operator()(Scope& scope) const {
    const std::vector<Value> values = kept_items(scope);
    const auto loop = scope.run.make_namespace();
    loop->is_loop = true;
    loop->values = {{"depth", 1}, {"depth0", 0}};  // recursive loops are not supported
    const LoopTurn turn(loop->values);
    for (std::size_t i = 0; i < values.size(); ++i) {
      constexpr std::size_t kTurn = 256;
      scope.run.work(kTurn);
      turn.describe(values, i);
      const auto inner = scope.make_child();
      inner->variables["loop"] = Value::Variant(loop);
      target.assign(*inner, values[i]);
      if (execute(body, *inner) == Flow::kBreak) {
        break;
      }
    }
    return values.empty() ? execute(otherwise, *scope.make_child()) : Flow::kNext;
  }

 private:
  std::vector<Value> kept_items(Scope& scope) const {
    std::vector<Value> values = scope.run.iterate(items->evaluate(scope));
    if (condition != nullptr) {
      std::erase_if(values, [&](const Value& value) {
        const auto inner = scope.make_child();
        target.assign(*inner, value);
        return !condition->evaluate(*inner).truth();
      });
    }
    return values;
  }
};

struct Macro {  // {% macro name(a, b=default) %}
  std::string name;
  std::vector<std::string> parameters;
  std::vector<Node> defaults;  // null where there is none
  Statements body;

  Value call(Scope& defined_in, Arguments arguments) const {
    Run& run = defined_in.run;
    const std::vector<std::string_view> names(parameters.begin(), parameters.end());
    const Bound bound(run, name, names, 0, std::move(arguments));
    const auto inner = defined_in.make_child();
    inner->in_macro = true;
    for (std::size_t i = 0; i < names.size(); ++i) {
      inner->variables[parameters[i]] =
          bound.has(i)             ? bound[i]
          : defaults[i] != nullptr ? defaults[i]->evaluate(*inner)
                                   : Value::undefined(fmt::format("the parameter {:?} of {} was not given", names[i], name));
    }
    return capture(body, *inner);
  }
};

class Parser {
 public:
  explicit Parser(Tokens& tokens) : tokens_(tokens) {}

  SyntaxTree parse_template() {
    tree_.statements = statements({});
    return std::move(tree_);
  }

 private:
  Node expression() { return parse_expression(tokens_, tree_.expressions); }
  Node tuple(bool with_condition = true) { return parse_tuple(tokens_, tree_.expressions, with_condition); }

  AssignmentTarget single_target(bool allow_attribute) {
    AssignmentTarget single;
    if (tokens_.skip("(")) {
      tokens_.enter_level();
      single = parse_target(allow_attribute);
      tokens_.leave_level();
      tokens_.expect(")");
      return single;
    }
    single.name = tokens_.expect(TokenKind::kName, "a name").text;
    if (allow_attribute && tokens_.skip(".")) {
      single.attribute = tokens_.expect(TokenKind::kName, "a name behind the dot").text;
    }
    if (single.attribute.starts_with('_')) {
      refuse("a namespace cannot hold {:?}: names that begin with an underscore are forbidden", single.attribute);
    }
    return single;
  }

  AssignmentTarget parse_target(bool allow_attribute) {
    AssignmentTarget all{.name = {}, .attribute = {}, .parts = {single_target(allow_attribute)}};
    const bool is_tuple = tokens_.current().is(",");
    while (tokens_.skip(",") &&
           (tokens_.current().is("(") || (tokens_.current().kind == TokenKind::kName && !tokens_.current().is("in")))) {
      all.parts.push_back(single_target(allow_attribute));
    }
    return is_tuple ? all : all.parts.front();
  }

  // Up to {% with one of the names, which is left to be read; of the whole template, to its end.
  Statements statements(std::initializer_list<std::string_view> ends) {
    tokens_.enter_level();
    Statements result;
    const auto is_next = [this](std::string_view end) { return tokens_.current().is(end); };
    for (const Token* token = &tokens_.next(); token->kind != TokenKind::kBlockBegin || std::ranges::none_of(ends, is_next);
         token = &tokens_.next()) {
      if (token->kind == TokenKind::kText) {
        result.push_back({token->line, [text = token->text](Scope& scope) {
                            scope.run.print(text);
                            return Flow::kNext;
                          }});
      } else if (token->kind != TokenKind::kEnd) {
        result.push_back({token->line, token->kind == TokenKind::kPrintBegin ? print() : block()});
      } else if (ends.size() == 0) {
        break;
      } else {
        refuse("the template ends, but {{% {} %}} is missing", *(ends.end() - 1));
      }
    }
    tokens_.leave_level();
    return result;
  }

  using Execute = std::function<Flow(Scope&)>;

  Execute print() {
    const Node expression = tuple();
    tokens_.expect(TokenKind::kPrintEnd, "}}");
    return [expression](Scope& scope) {
      const Value value = expression->evaluate(scope);
      if (!scope.run.prints_undefined()) {
        require_defined(value);
      }
      return print_value(value, scope.run);
    };
  }

  Execute block() {
    using Parse = Execute (Parser::*)();
    constexpr std::pair<std::string_view, Parse> kTags[] = {
        {"if", &Parser::if_block},
        {"for", &Parser::for_block},
        {"set", &Parser::set_block},
        {"with", &Parser::with_block},
        {"filter", &Parser::filter_block},
        {"macro", &Parser::macro_block},
        {"break", &Parser::jump<Flow::kBreak>},
        {"generation", &Parser::generation_block},
        {"continue", &Parser::jump<Flow::kContinue>},
    };
    for (const auto& [tag, parse_tag] : kTags) {
      if (tokens_.skip(tag)) {
        return (this->*parse_tag)();
      }
    }
    refuse("the tag {{% {} %}} is not supported here", tokens_.current().text);
  }

  void block_end() { tokens_.expect(TokenKind::kBlockEnd, "%}"); }

  // What follows the tag up to the end tag, which is read too.
  Statements body(std::string_view end) {
    block_end();
    Statements result = statements({end});
    tokens_.expect(end);
    block_end();
    return result;
  }

  // Reads {% else %} and its body, if they are there, and the end tag.
  Statements else_body(std::string_view end) {
    if (tokens_.skip("else")) {
      return body(end);
    }
    tokens_.expect(end);
    block_end();
    return {};
  }

  // A body that no loop around it can be left from, with variables of its own.
  Statements own_body(std::string_view end) {
    const int loops = std::exchange(loops_, 0);
    Statements result = body(end);
    loops_ = loops;
    return result;
  }

  Execute if_block() {
    std::vector<std::pair<Node, Statements>> branches;
    do {
      const Node condition = tuple();
      block_end();
      branches.emplace_back(condition, statements({"elif", "else", "endif"}));
    } while (tokens_.skip("elif"));
    return [branches = std::move(branches), otherwise = else_body("endif")](Scope& scope) {
      for (const auto& [condition, body] : branches) {
        if (condition->evaluate(scope).truth()) {
          return execute(body, scope);
        }
      }
      return execute(otherwise, scope);
    };
  }

  Execute for_block() {
    For loop;
    loop.target = parse_target(/*allow_attribute=*/false);
    tokens_.expect("in");
    loop.items = tuple(/*with_condition=*/false);
    loop.condition = tokens_.skip("if") ? expression() : nullptr;
    block_end();
    ++loops_;
    loop.body = statements({"else", "endfor"});
    --loops_;
    loop.otherwise = else_body("endfor");
    return loop;
  }

  template <Flow flow>
  Execute jump() {
    if (loops_ == 0) {
      refuse("{{% break %}} or {{% continue %}} outside of a loop");
    }
    block_end();
    return [](Scope&) { return flow; };
  }

  // Reads the filters of a block, if it has any, and its body. Returns a function that renders and filters the body.
  std::function<Value(Scope&)> filtered_body(bool has_filter, std::string_view end) {
    std::vector<Filter> filters;
    for (bool more = has_filter; more; more = tokens_.skip("|")) {
      filters.push_back(parse_filter(tokens_, tree_.expressions));
    }
    return [filters = std::move(filters), body = own_body(end)](Scope& scope) {
      const auto inner = scope.make_child();
      Value value = capture(body, *inner);
      for (const Filter& filter : filters) {
        value = filter(*inner, std::move(value));
      }
      return value;
    };
  }

  // {% set target = expression %} or {% set target | filters %} ... {% endset %}
  Execute set_block() {
    AssignmentTarget target = parse_target(/*allow_attribute=*/true);
    std::function<Value(Scope&)> compute;
    if (tokens_.skip("=")) {
      compute = [value = tuple()](Scope& scope) { return value->evaluate(scope); };
      block_end();
    } else {
      compute = filtered_body(tokens_.skip("|"), "endset");
    }
    return [target = std::move(target), compute = std::move(compute)](Scope& scope) {
      target.assign(scope, compute(scope));
      return Flow::kNext;
    };
  }

  Execute filter_block() {
    return [compute = filtered_body(/*has_filter=*/true, "endfilter")](Scope& scope) {
      return print_value(compute(scope), scope.run);
    };
  }

  Execute with_block() {
    std::vector<std::pair<AssignmentTarget, Node>> assignments;
    for (bool more = tokens_.current().kind != TokenKind::kBlockEnd; more; more = tokens_.skip(",")) {
      AssignmentTarget target = parse_target(/*allow_attribute=*/false);
      tokens_.expect("=");
      assignments.emplace_back(std::move(target), expression());
    }
    return [assignments = std::move(assignments), inside = body("endwith")](Scope& scope) {
      const auto inner = scope.make_child();
      for (const auto& [target, value] : assignments) {
        target.assign(*inner, value->evaluate(scope));
      }
      return execute(inside, *inner);
    };
  }

  Execute macro_block() {
    const auto macro = std::make_shared<Macro>();
    macro->name = tokens_.expect(TokenKind::kName, "the name of the macro").text;
    tokens_.expect("(");
    tokens_.read_list(")", [&] {
      macro->parameters.push_back(tokens_.expect(TokenKind::kName, "the name of a parameter").text);
      macro->defaults.push_back(tokens_.skip("=") ? expression() : nullptr);
    });
    macro->body = own_body("endmacro");
    return [macro](Scope& scope) {
      scope.run.keep(scope);
      const auto call = [macro, &scope](Run&, Arguments arguments) { return macro->call(scope, std::move(arguments)); };
      scope.variables[macro->name] = Value::Variant(std::make_shared<const Callable>(Callable{call}));
      return Flow::kNext;
    };
  }

  Execute generation_block() {
    tree_.has_generation = true;
    return [body = own_body("endgeneration")](Scope& scope) {
      if (scope.find("ignore_generation_marks") != nullptr) {  // set by a template that only renders prompts
        return execute(body, *scope.make_child());
      }
      const std::size_t begin = scope.run.begin_generation();
      execute(body, *scope.make_child());
      scope.run.end_generation(begin);
      return Flow::kNext;
    };
  }

  Tokens& tokens_;
  SyntaxTree tree_;
  int loops_ = 0;  // around what is being parsed
};

}  // namespace

Flow execute(const Statements& statements, Scope& scope) {
  for (const Statement& statement : statements) {
    const int outer_line = scope.run.enter(statement.line);
    const Flow flow = statement.execute(scope);
    scope.run.leave(outer_line);
    if (flow != Flow::kNext) {
      return flow;
    }
  }
  return Flow::kNext;
}

SyntaxTree parse(const std::string& name, std::string_view source) {
  Tokens tokens(name, source);
  try {
    return Parser(tokens).parse_template();
  } catch (const Problem& problem) {
    fail("{}:{}: {}", name, tokens.current().line, problem.what());
  }
}

}  // namespace rhea::jinja
