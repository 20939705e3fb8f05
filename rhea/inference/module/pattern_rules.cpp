// Compiled into XGrammar (cmake/xgrammar.cmake): rules for a string that matches several patterns, one per line, within length
// bounds and with JSON's escapes. Each state of the patterns' product automaton becomes a rule, once for each length.
#include <fsm_builder.h>
#include <json_schema_converter.h>
#include <support/encoding.h>

#include <algorithm>
#include <map>
#include <set>
#include <sstream>
#include <string_view>
#include <utility>

namespace xgrammar {
namespace {

using CodeRange = GrammarBuilder::CharacterClassElement;

constexpr std::string_view kEscaped = "\"\\\n\r\t";
constexpr std::string_view kEscapeLetters = "\"\\nrt";
// Where strings have no escapes, "</" and "<|" begin the marks that end them.
constexpr const char* kWithoutEndMarks = "([^<]|<+[^</|])*";
constexpr std::size_t kMaxProductStates = 1024;
constexpr std::size_t kMaxStringRules = 8192;

struct DfaState {
  bool is_final = false;
  std::map<int, std::vector<CodeRange>> edges;  // by target
};
using Dfa = std::vector<DfaState>;  // starts in state 0

FSMWithStartEnd parse_pattern(const std::string& pattern) {
  auto nfa = RegexFSMBuilder::Build(pattern);
  if (nfa.IsErr()) {
    throw std::runtime_error(std::string("a \"pattern\" is not supported: ") + std::move(nfa).UnwrapErr().what());
  }
  return std::move(nfa).Unwrap();
}

// Replaces each {n,m} that XGrammar would count with * or +. Unrolling it takes quadratic time.
std::string without_large_bounds(std::string pattern) {
  constexpr int kMaxUnrolled = 128;
  for (std::size_t at = pattern.find('{'); at != std::string::npos; at = pattern.find('{', at + 1)) {
    const std::size_t end = pattern.find_first_not_of("0123456789,", at + 1);
    std::istringstream bounds(pattern.substr(at + 1, end - at));
    int least = 0;
    int most = 0;
    char comma = 0;
    if (bounds >> least >> comma >> most && bounds.get() == '}' && most > kMaxUnrolled) {
      pattern.replace(at, end + 1 - at, least == 0 ? "*" : "+");
    }
  }
  return pattern;
}

std::vector<FSMEdge> byte_edges(const FSMWithStartEnd& nfa) {
  std::vector<FSMEdge> result;
  for (const auto& edges : nfa.GetFsm().GetEdges()) {
    std::copy_if(edges.begin(), edges.end(), std::back_inserter(result), [](const FSMEdge& edge) { return edge.IsCharRange(); });
  }
  return result;
}

bool reads_any_of(const FSMWithStartEnd& nfa, std::string_view bytes) {
  const std::vector<FSMEdge> edges = byte_edges(nfa);
  const auto reads = [](const FSMEdge& edge, char byte) { return edge.min <= byte && byte <= edge.max; };
  return std::find_first_of(edges.begin(), edges.end(), bytes.begin(), bytes.end(), reads) != edges.end();
}

// Returns the code points that the patterns, which are ASCII, name as \xHH, \uHHHH or \u{H...}.
std::vector<int> escaped_code_points(const std::string& patterns) {
  std::vector<int> codes;
  for (std::size_t at = patterns.find('\\'); at != std::string::npos; at = patterns.find('\\', at + 2)) {
    if (patterns.compare(at, 3, "\\u{") == 0) {
      codes.push_back(std::stoi(patterns.substr(at + 3, 8), nullptr, 16));
    } else if (patterns[at + 1] == 'u' || patterns[at + 1] == 'x') {
      codes.push_back(std::stoi(patterns.substr(at + 2, patterns[at + 1] == 'u' ? 4 : 2), nullptr, 16));
    }
  }
  return codes;
}

// Splits the code points that may be written into ranges within which no pattern makes a difference.
std::vector<CodeRange> alphabet_of(const std::vector<FSMWithStartEnd>& nfas, const std::string& patterns) {
  std::set<int> starts = {' ', 0x80, 0xD800, 0xE000, 0x110000};
  std::vector<int> singles = escaped_code_points(patterns);
  singles.insert(singles.end(), kEscaped.begin(), kEscaped.end());
  for (const int code : singles) {
    starts.insert({code, code + 1});
  }
  for (const FSMWithStartEnd& nfa : nfas) {
    for (const FSMEdge& edge : byte_edges(nfa)) {
      starts.insert({std::min<int>(edge.min, 0x80), std::min(edge.max + 1, 0x80)});
    }
  }
  std::vector<CodeRange> ranges;
  for (auto start = starts.begin(); std::next(start) != starts.end(); ++start) {
    const bool is_control = *start < ' ' && kEscaped.find(static_cast<char>(*start)) == std::string_view::npos;
    const bool is_surrogate = *start >= 0xD800 && *start < 0xE000;
    if (!is_control && !is_surrogate) {
      ranges.push_back({*start, *std::next(start) - 1});
    }
  }
  return ranges;
}

// Leaves out the states that have only epsilon edges, so that equivalent sets are equal.
std::set<int> closure(const FSMWithStartEnd& nfa, std::unordered_set<int> states) {
  nfa.GetFsm().GetEpsilonClosure(&states);
  std::set<int> result;
  std::copy_if(states.begin(), states.end(), std::inserter(result, result.end()),
               [&nfa](int state) { return nfa.IsEndState(state) || nfa.IsScanableState(state); });
  return result;
}

std::set<int> advance(const FSMWithStartEnd& nfa, const std::set<int>& states, unsigned char byte) {
  std::unordered_set<int> targets;
  for (const int state : states) {
    for (const FSMEdge& edge : nfa.GetFsm().GetEdges(state)) {
      if (edge.IsCharRange() && edge.min <= byte && byte <= edge.max) {
        targets.insert(edge.target);
      }
    }
  }
  return targets.empty() ? std::set<int>() : closure(nfa, std::move(targets));
}

using ProductState = std::vector<std::set<int>>;  // the active states of each NFA

std::optional<ProductState> advance(const std::vector<FSMWithStartEnd>& nfas, ProductState state, int code) {
  for (std::size_t index = 0; index < nfas.size(); ++index) {
    for (const unsigned char byte : CharToUTF8(code)) {
      state[index] = advance(nfas[index], state[index], byte);
    }
    if (state[index].empty()) {
      return std::nullopt;
    }
  }
  return state;
}

bool accepts(const FSMWithStartEnd& nfa, const std::set<int>& states) {
  return std::any_of(states.begin(), states.end(), [&nfa](int state) { return nfa.IsEndState(state); });
}

// Returns nothing if the result is too large.
std::optional<Dfa> intersect(const std::vector<FSMWithStartEnd>& nfas, const std::vector<CodeRange>& alphabet) {
  std::vector<ProductState> states(1);
  for (const FSMWithStartEnd& nfa : nfas) {
    states[0].push_back(closure(nfa, {nfa.GetStart()}));
  }
  std::map<ProductState, int> ids = {{states[0], 0}};
  Dfa dfa;
  for (std::size_t id = 0; id < states.size(); ++id) {
    if (states.size() > kMaxProductStates) {
      return std::nullopt;
    }
    dfa.emplace_back().is_final = std::equal(nfas.begin(), nfas.end(), states[id].begin(), accepts);
    for (const CodeRange& range : alphabet) {
      if (const auto next = advance(nfas, states[id], range.lower)) {
        const auto [entry, is_new] = ids.emplace(*next, states.size());
        if (is_new) {
          states.push_back(*next);
        }
        dfa[id].edges[entry->second].push_back(range);
      }
    }
  }
  return dfa;
}

// A negative maximum is none.
std::optional<Dfa> with_length(const Dfa& dfa, int min_length, int max_length) {
  std::vector<std::pair<int, int>> states = {{0, 0}};  // a state of `dfa`, and a length
  std::map<std::pair<int, int>, int> ids = {{states[0], 0}};
  Dfa result;
  for (std::size_t id = 0; id < states.size(); ++id) {
    if (states.size() > kMaxStringRules) {
      return std::nullopt;
    }
    const auto [state, length] = states[id];
    result.emplace_back().is_final = dfa[state].is_final && length >= min_length;
    if (length == max_length) {
      continue;
    }
    const int next_length = std::min(length + 1, std::max(min_length, max_length));
    for (const auto& [target, ranges] : dfa[state].edges) {
      const auto [entry, is_new] = ids.emplace(std::pair(target, next_length), states.size());
      if (is_new) {
        states.push_back(entry->first);
      }
      result[id].edges[entry->second] = ranges;
    }
  }
  return result;
}

// Returns the states from which a final one can be reached.
std::set<int> live_states(const Dfa& dfa) {
  std::set<int> live;
  const auto leads_on = [&live](const auto& edge) { return live.count(edge.first) > 0; };
  for (bool has_grown = true; std::exchange(has_grown, false);) {
    for (int id = static_cast<int>(dfa.size()) - 1; id >= 0; --id) {
      if (dfa[id].is_final || std::any_of(dfa[id].edges.begin(), dfa[id].edges.end(), leads_on)) {
        has_grown |= live.insert(id).second;
      }
    }
  }
  return live;
}

}  // namespace

class PatternRules {
 public:
  PatternRules(JSONSchemaConverter& converter, bool is_json) : converter_(converter), is_json_(is_json) {}

  int32_t build(const Dfa& dfa) {
    GrammarBuilder& builder = converter_.builder_;
    std::map<int, int32_t> rules;
    for (const int state : live_states(dfa)) {
      rules[state] = builder.AddEmptyRuleWithHint("pattern_" + std::to_string(builder.NumRules()));
    }
    if (rules.empty()) {
      throw std::runtime_error(R"(no string fits its "pattern", "format", "minLength" and "maxLength" together)");
    }
    for (const auto& [state, rule] : rules) {
      std::vector<int32_t> choices(dfa[state].is_final ? 1 : 0, converter_.Empty());
      for (const auto& [target, ranges] : dfa[state].edges) {
        if (rules.count(target) > 0) {
          add_choices(ranges, converter_.RuleRef(rules.at(target)), choices);
        }
      }
      builder.UpdateRuleBody(rule, converter_.Choice(choices));
    }
    return converter_.RuleRef(rules.at(0));
  }

 private:
  void add_choices(const std::vector<CodeRange>& ranges, int32_t rest, std::vector<int32_t>& choices) {
    std::vector<CodeRange> plain;
    std::vector<CodeRange> letters;
    for (const CodeRange& range : ranges) {
      const std::size_t escape = kEscaped.find(CharToUTF8(range.lower));
      if (is_json_ && escape != std::string_view::npos) {
        const char letter = kEscapeLetters[escape];
        letters.push_back({letter, letter});
      } else if (!plain.empty() && plain.back().upper + 1 == range.lower) {
        plain.back().upper = range.upper;
      } else {
        plain.push_back(range);
      }
    }
    if (!plain.empty()) {
      choices.push_back(converter_.Sequence({converter_.builder_.AddCharacterClass(plain), rest}));
    }
    if (!letters.empty()) {
      choices.push_back(converter_.Sequence({converter_.ByteString("\\"), converter_.builder_.AddCharacterClass(letters), rest}));
    }
  }

  JSONSchemaConverter& converter_;
  bool is_json_;
};

int32_t JSONSchemaConverter::PatternString(const StringSpec& spec, bool is_json) {
  const std::string patterns = spec.pattern.value_or("");
  const bool is_alone = patterns.find('\n') == std::string::npos && spec.min_length == 0 && spec.max_length < 0;
  if (is_alone) {  // XGrammar's own matching is cheaper, but writes no escapes
    const std::string unbounded = without_large_bounds(patterns);
    if ((is_json && unbounded != patterns) || !reads_any_of(parse_pattern(unbounded), is_json ? kEscaped : "<")) {
      RegexExpression(unbounded, is_json);  // throws if nothing matches
      return builder_.AddRegex(patterns, is_json);
    }
  }
  std::vector<FSMWithStartEnd> nfas;
  std::istringstream lines(patterns);
  for (std::string line; std::getline(lines, line);) {
    nfas.push_back(parse_pattern(line));
  }
  if (!is_json) {
    nfas.push_back(parse_pattern(kWithoutEndMarks));
  }
  std::optional<Dfa> dfa = intersect(nfas, alphabet_of(nfas, patterns));
  if (dfa) {
    dfa = with_length(*dfa, spec.min_length, spec.max_length);
  }
  if (dfa) {
    return PatternRules(*this, is_json).build(*dfa);
  }
  if (is_alone && is_json) {
    return RegexExpression(patterns, is_json);
  }
  throw std::runtime_error(R"(a string's "pattern" or "format" is too complex. Simplify it, or lower or remove its "maxLength")");
}

}  // namespace xgrammar
