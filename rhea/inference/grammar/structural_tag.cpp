// In an object with an optional property, the model chooses the order of the keys, with these exceptions. More than five required
// properties keep their order among themselves. In Qwen's XML and Gemma's tool calls, objects of more than five properties keep
// the schema's order, and the required arguments of other formats that are no JSON object always do. If the template sorts the
// keys of a call, as Gemma 4's does, that order stands for the schema's.
#include "rhea/inference/grammar/structural_tag.h"

#include "rhea/chat/response_format.h"
#include "rhea/core/error.h"
#include "rhea/core/json_text.h"
#include "rhea/core/json_view.h"
#include "rhea/core/lower_case.h"
#include "rhea/inference/grammar/json_schema.h"
#include "rhea/inference/module/property_rules.h"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <map>

namespace rhea {
namespace {

using Format = nlohmann::ordered_json;

constexpr std::string_view kGemmaQuote = R"(<|"|>)";  // the only one that the backend knows
constexpr int kMaxArgumentDepth = 4;                  // of references and unions
constexpr int kMaxWhitespace = 24;                    // in a row: without a limit, a model that has lost its way writes only that

Format literal(const std::string& text) {
  return {{"type", "const_string"}, {"value", text}};
}

Format sequence(const std::vector<Format>& elements) {
  return {{"type", "sequence"}, {"elements", elements}};
}

Format either(const std::vector<Format>& elements) {
  return {{"type", "or"}, {"elements", elements}};
}

Format maybe(const Format& content) {
  return {{"type", "optional"}, {"content", content}};
}

Format tag(const std::string& begin, const Format& content, const std::string& end) {
  return {{"type", "tag"}, {"begin", begin}, {"content", content}, {"end", end}};
}

Format some_whitespace() {
  return {{"type", "regex"}, {"pattern", "[ \\n]{0,2}"}};
}

// Returns whether the schema has a record, or an object with too many optional properties for a rule per subset.
bool grammar_repeats_keys(const Format& schema) {
  if (!schema.is_structured()) {
    return false;
  }
  const std::size_t properties = schema.contains("properties") ? schema["properties"].size() : 0;
  const std::size_t required = schema.contains("required") ? schema["required"].size() : 0;
  const bool is_record = schema.contains("additionalProperties") && schema["additionalProperties"].is_object();
  return is_record || properties > std::max(required, kMaxPermutedProperties) ||
         std::any_of(schema.begin(), schema.end(), grammar_repeats_keys);
}

// With "any_order", the backend keeps keys from repeating, which it can do only in JSON.
Format json_value(const Format& schema, const std::string& style = "json", int max_whitespace = kMaxWhitespace) {
  return {{"type", "json_schema"},
          {"json_schema", schema},
          {"style", style},
          {"max_whitespace_cnt", max_whitespace},
          {"any_order", style == "json" && grammar_repeats_keys(schema)}};
}

Format any_text_without(const Spellings& marks) {
  return {{"type", "any_text"}, {"excludes", marks}};
}

// Some templates repeat the tool's name.
Format spelled(const Spellings& spellings, const std::string& name = {}) {
  std::vector<Format> choices;
  for (std::string text : spellings) {
    if (const std::size_t at = text.find(kProbeName); at != std::string::npos) {
      text.replace(at, kProbeName.size() + 1, name);
    }
    choices.push_back(literal(text));
  }
  return either(choices);
}

Format with_definitions(Format property, const Format& schema) {
  for (const char* definitions : {"$defs", "definitions"}) {
    if (property.is_object() && schema.contains(definitions)) {
      property[definitions] = schema[definitions];
    }
  }
  return property;
}

// keyword_arguments() repeats every optional property, with all definitions, around each required one.
void check_keyword_arguments(const std::vector<ToolSchema>& tools) {
  constexpr std::size_t kMaxBytes = 8 << 20;
  constexpr std::size_t kBytesPerArgument = 256;
  std::size_t bytes = 0;
  for (const ToolSchema& tool : tools) {
    const Format schema = enforceable_schema(tool.parameters);
    const std::string text = dump_json(schema);
    const Format properties = schema.value("properties", Format::object());
    const std::size_t outside_properties = text.size() - std::min(text.size(), dump_json(properties).size());
    const std::size_t required = std::min(properties.size(), schema.value("required", Format::array()).size());
    const std::size_t optional = properties.size() - required;
    const std::size_t copies = optional == 0 ? 1 : required + 2;
    bytes += (copies * text.size()) + ((required + (copies * optional)) * (outside_properties + kBytesPerArgument));
    if (bytes > kMaxBytes) {
      fail_usage("the tools have too many optional parameters for this model's format of calls");
    }
    if (text.find(R"("$ref":"#")") != std::string::npos) {
      fail_usage(R"("$ref": "#" is not supported in this model's format of calls)");
    }
  }
}

// A string that is not escaped cannot hold what closes it.
Format raw_string(const Format& schema, const CallSyntax& syntax) {
  const std::string close(first_mark(syntax.string_close + syntax.separator.front()));
  const bool has_length = schema.contains("minLength") || schema.contains("maxLength");
  if (!has_length && !schema.contains("pattern")) {
    return any_text_without({syntax.string_close.empty() ? close : syntax.string_close});
  }
  std::string pattern = schema.value("pattern", fmt::format(R"(([^\x{:02x}]*))", close.front()));
  const bool repeats_one_class = pattern.starts_with("([") && pattern.find(']') + 3 == pattern.size() &&
                                 (pattern.ends_with("*)") || pattern.ends_with("+)"));
  if (pattern.find('\n') != std::string::npos || (has_length && !repeats_one_class)) {
    fail_usage("this model's format of calls cannot combine a string's pattern with a length or a format");
  }
  if (has_length) {
    const int least = std::max(schema.value("minLength", 0), pattern.ends_with("+)") ? 1 : 0);
    const std::string most = schema.contains("maxLength") ? dump_json(schema["maxLength"]) : "";
    pattern.replace(pattern.size() - 2, 1, fmt::format("{{{},{}}}", least, most));
  }
  return {{"type", "regex"}, {"pattern", pattern}};
}

Format definition_of(const Format& reference, const Format& root) {
  return root.value(Format::json_pointer(reference["$ref"].get<std::string>().substr(1)), Format::object());
}

Format listed_values(const Format& schema) {
  return schema.contains("const") ? Format::array({schema["const"]}) : schema.value("enum", Format::array());
}

bool takes_json_strings(const CallSyntax& syntax) {
  return syntax.string_open.empty() || syntax.string_close == "'";  // as Python does
}

// Returns what follows a key. `root` has the definitions.
Format argument_value(const Format& schema, const Format& root, const CallSyntax& syntax, int depth = 0) {
  const auto as_string = [&syntax](const Format& text) {
    return sequence({spelled(syntax.string_open), text, literal(syntax.string_close)});
  };
  const auto as_json = [&](const Format& value) { return sequence({spelled(syntax.literal_open), value}); };
  if (takes_json_strings(syntax) || !schema.is_object() || depth > kMaxArgumentDepth) {
    return as_json(json_value(with_definitions(schema, root)));
  }
  if (schema.contains("$ref")) {
    return argument_value(definition_of(schema, root), root, syntax, depth + 1);
  }
  std::vector<Format> choices;
  for (const Format& value : listed_values(schema)) {
    choices.push_back(value.is_string() ? as_string(literal(value.get<std::string>())) : as_json(literal(dump_json(value))));
  }
  for (const Format& option : schema.value("anyOf", Format::array())) {
    choices.push_back(argument_value(option, root, syntax, depth + 1));
  }
  if (!choices.empty()) {
    return either(choices);
  }
  if (!schema.contains("type")) {
    return either({as_string(raw_string(schema, syntax)), as_json(json_value(with_definitions(schema, root)))});
  }
  for (const Format& type : schema["type"]) {  // a single value is its own list
    Format of_type = with_definitions(schema, root);
    of_type["type"] = type;
    choices.push_back(type == "string" ? as_string(raw_string(schema, syntax)) : as_json(json_value(of_type)));
  }
  return either(choices);
}

// Returns Python's words for those of true, false and null that the schema allows. Many templates write these.
Spellings python_words(const Format& schema, const Format& root, int depth = 0) {
  if (!schema.is_object() || depth > kMaxArgumentDepth) {
    return {};
  }
  if (schema.contains("$ref")) {
    return python_words(definition_of(schema, root), root, depth + 1);
  }
  Spellings words;
  for (const Format& option : schema.value("anyOf", Format::array())) {
    std::ranges::move(python_words(option, root, depth + 1), std::back_inserter(words));
  }
  const Format values = listed_values(schema);
  const Format types = schema.value("type", Format::array());
  for (const auto& [value, word] : {std::pair(Format(true), "True"), {Format(false), "False"}, {Format(), "None"}}) {
    const Format& allowed = values.empty() ? types : values;
    if (std::count(allowed.begin(), allowed.end(), values.empty() ? Format(value.type_name()) : value) > 0) {
      words.emplace_back(word);
    }
  }
  return words;
}

Format keyword_argument(const std::string& key, const Format& schema, const CallSyntax& syntax) {
  const Format& property = schema["properties"][key];
  std::vector<Format> values = {argument_value(property, schema, syntax)};
  if (const Spellings words = python_words(property, schema); !words.empty()) {
    values.push_back(sequence({spelled(syntax.literal_open), spelled(words)}));
  }
  if (takes_json_strings(syntax) && property == Format{{"type", "string"}}) {
    const Format in_single_quotes = {{"type", "regex"}, {"pattern", R"('([^'\\\x00-\x1f]|\\[\\'"nrt])*')"}};
    values.push_back(sequence({spelled(syntax.literal_open), in_single_quotes}));
  }
  return sequence({literal(key), either(values)});
}

// Returns one or more arguments. The required ones have the schema's order, and the others may stand anywhere among them.
Format keyword_arguments(const Format& schema, const CallSyntax& syntax) {
  const Format names = schema.value("required", Format::array());
  std::vector<Format> required;
  std::vector<Format> optional;
  for (const auto& property : schema["properties"].items()) {
    const bool is_required = std::count(names.begin(), names.end(), property.key()) > 0;
    (is_required ? required : optional).push_back(keyword_argument(property.key(), schema, syntax));
  }
  const Format separator = spelled(syntax.separator);
  const std::size_t most = optional.size() - (required.empty() ? 1 : 0);
  std::vector<Format> parts;
  const auto add_optional = [&](const Format& argument) {
    if (most > 0) {
      parts.push_back({{"type", "repeat"}, {"min", 0}, {"max", most}, {"content", argument}});
    }
  };
  const Format further = sequence({separator, either(optional)});
  if (!required.empty()) {
    add_optional(sequence({either(optional), separator}));
  }
  parts.push_back(required.empty() ? either(optional) : required.front());
  add_optional(further);
  for (std::size_t i = 1; i < required.size(); ++i) {
    parts.push_back(sequence({separator, required[i]}));
    add_optional(further);
  }
  return sequence(parts);
}

// For Qwen's XML, in which the backend writes a string without quotes.
Format with_python_words(Format schema) {
  const Format properties = schema.value("properties", Format::object());
  for (const auto& property : properties.items()) {
    if (const Spellings words = python_words(property.value(), schema); !words.empty()) {
      schema["properties"][property.key()] = {{"anyOf", Format::array({property.value(), {{"enum", words}}})}};
    }
  }
  return schema;
}

// The template puts the recipient before the channel, and the published models mostly put it behind.
Format harmony_call(const std::string& name, const Format& schema) {
  const std::string recipient = " to=functions." + name;
  const std::string channel = "<|channel|>commentary";
  const Format type = either({literal(" json"), literal(" <|constrain|>json"), literal("<|constrain|>json")});
  return sequence({either({literal(recipient + channel), literal(channel + recipient)}), maybe(type),
                   literal(std::string(harmony::kMessage)), json_value(schema)});
}

// Returns the template's syntax, or that of Hermes if it has none that the backend can write.
const CallSyntax& syntax_of(const ResponseShape& shape) {
  static const CallSyntax hermes = {
      .openings = {"<tool_call>\n{\"name\": \""},
      .arguments = {"\", \"arguments\": {"},
      .after_arguments = {.next = {"}\n</tool_call>\n<tool_call>\n{\"name\": \""}, .last = {"}\n</tool_call>"}}};
  const bool has_own = shape.format != nullptr && shape.format->calls;
  const std::string quote = has_own && shape.format->calls->separator.empty() ? shape.format->calls->quote : "";
  return has_own && (quote.empty() || quote == kGemmaQuote) ? *shape.format->calls : hermes;
}

// Qwen's XML has a style of its own in the backend, which lets the model choose the order of the keys.
bool is_qwen_xml(const CallSyntax& syntax) {
  return syntax.arguments == Spellings{">\n<parameter="} && syntax.string_open == Spellings{">\n"};
}

// Returns what ends every call with arguments, whether or not another follows.
std::string call_close(const CallSyntax& syntax) {
  const std::string& last = syntax.after_arguments.last.front();
  const std::string& next = syntax.after_arguments.next.empty() ? last : syntax.after_arguments.next.back();
  return {last.begin(), std::ranges::mismatch(last, next).in1};
}

// Returns those of `spellings` that begin with `close`, without it.
Spellings behind(const std::string& close, const Spellings& spellings) {
  Spellings rests;
  for (const std::string& text : spellings) {
    if (text.starts_with(close)) {
      rests.push_back(text.substr(close.size()));
    }
  }
  return rests;
}

Format with_sorted_properties(Format schema) {
  if (!schema.is_structured()) {
    return schema;
  }
  for (Format& part : schema) {
    part = with_sorted_properties(std::move(part));
  }
  if (schema.contains("properties") && schema["properties"].is_object()) {
    std::multimap<std::string, std::string> names;
    for (const auto& property : schema["properties"].items()) {
      names.emplace(lower_case(property.key()), property.key());
    }
    Format sorted = Format::object();
    for (const auto& [order, name] : names) {
      sorted[name] = schema["properties"][name];
    }
    schema["properties"] = std::move(sorted);
  }
  return schema;
}

// Returns a call from its name up to and with call_close().
Format call_body(const CallSyntax& syntax, const ToolSchema& tool) {
  const Format given = enforceable_schema(tool.parameters);
  const Format schema = syntax.sorts_keys ? with_sorted_properties(given) : given;
  const Format name = literal(tool.name);
  const std::string close = call_close(syntax);
  if (syntax.separator.empty()) {
    Spellings before_brace = syntax.arguments;
    std::ranges::for_each(before_brace, &std::string::pop_back);
    return sequence(
        {name, spelled(before_brace, tool.name), json_value(schema, syntax.quote.empty() ? "json" : "gemma"), literal(close)});
  }
  if (is_qwen_xml(syntax)) {  // more than one line break on a side would become a part of a string
    return tag(tool.name + ">\n", json_value(with_python_words(schema), "qwen_xml", /*max_whitespace=*/1),
               close.substr(close.find('>') + 1));
  }
  std::vector<Format> choices;
  if (!schema.value("properties", Format::object()).empty()) {
    choices.push_back(sequence({spelled(syntax.arguments, tool.name), keyword_arguments(schema, syntax), literal(close)}));
  }
  if (choices.empty() || schema.value("required", Format::array()).empty()) {
    const std::string& bare = syntax.after_name.last.back();
    const std::size_t rest = syntax.after_arguments.last.back().size() - close.size();
    choices.push_back(spelled({bare.substr(0, bare.size() - std::min(rest, bare.size()))}, tool.name));
  }
  return sequence({name, either(choices)});
}

// Returns all calls of a response, from the first name on.
Format calls_after_opening(const ResponseShape& shape) {
  const CallSyntax& syntax = syntax_of(shape);
  if (!syntax.separator.empty() && !is_qwen_xml(syntax)) {
    check_keyword_arguments(shape.tools);
  }
  std::vector<Format> bodies;
  bodies.reserve(shape.tools.size());
  for (const ToolSchema& tool : shape.tools) {
    bodies.push_back(call_body(syntax, tool));
  }
  const std::string close = call_close(syntax);
  std::vector<Format> parts = {either(bodies)};
  if (shape.parallel_calls && !syntax.after_arguments.next.empty()) {
    parts.push_back(
        {{"type", "star"}, {"content", sequence({spelled(behind(close, syntax.after_arguments.next)), either(bodies)})}});
  }
  parts.push_back(spelled(behind(close, syntax.after_arguments.last)));
  return sequence(parts);
}

Format tool_calls(const ResponseShape& shape) {
  if (shape.is_arguments_only) {
    return json_value(enforceable_schema(shape.tools.front().parameters));
  }
  Spellings openings = syntax_of(shape).openings;
  std::ranges::copy(syntax_of(shape).first_openings, std::back_inserter(openings));
  return sequence({spelled(openings), calls_after_opening(shape)});
}

// The parser also reads calls in the common forms, so free text may begin none.
Format text_without_calls(const ResponseShape& shape) {
  return any_text_without((shape.format != nullptr ? *shape.format : ResponseFormat::common()).call_markers());
}

Format text_or_calls(const ResponseShape& shape) {
  const CallSyntax& syntax = syntax_of(shape);
  if (syntax.first_openings.empty()) {
    return sequence({text_without_calls(shape), maybe(tool_calls(shape))});
  }
  const Format not_json = {{"type", "regex"}, {"pattern", R"([^{<\[ \t\r\n])"}};  // which would be read as a call
  return either({sequence({not_json, text_without_calls(shape)}), tool_calls(shape)});
}

// A schema {"x-unquoted": true, "enum": [...]} stands for one of these strings as plain text, and one with a "pattern" for
// a whole match. The text of "x-end" may follow such a string.
Format content_of_schema(const std::string& json_schema) {
  if (!json_schema.starts_with(R"({"x-unquoted": true,)")) {
    return json_value(enforceable_schema(json_schema));
  }
  if (json_schema.size() > kMaxSchemaBytes) {
    fail_usage("the schema is larger than {} bytes", kMaxSchemaBytes);
  }
  const std::string name = "schema";
  std::string text = json_schema;
  JsonParser parser;
  const JsonView schema = parser.parse(name, text);
  if (schema.has("pattern")) {
    return {{"type", "regex"}, {"pattern", schema["pattern"].string()}};
  }
  std::vector<Format> choices;
  for (const JsonView& value : schema["enum"].items()) {
    choices.push_back(literal(std::string(value.string())));
  }
  if (schema.has("x-end")) {
    return sequence({either(choices), maybe(literal(std::string(schema["x-end"].string())))});
  }
  return either(choices);
}

Format answer(const ResponseShape& shape) {
  if (shape.must_call) {
    return tool_calls(shape);
  }
  const bool has_header = shape.format != nullptr && !shape.format->answer_openings.empty();
  if (shape.json_schema.empty()) {
    return has_header ? sequence({maybe(spelled(shape.format->answer_openings)), text_or_calls(shape)}) : text_or_calls(shape);
  }
  Format content = content_of_schema(shape.json_schema);
  if (has_header) {
    content = sequence({maybe(spelled(shape.format->answer_openings)), content});
  }
  return shape.tools.empty() ? content : either({content, tool_calls(shape)});
}

// An optional thought, and then a message that is either the answer or a call.
Format harmony_response(const ResponseShape& shape) {
  const Format text = any_text_without({std::string(harmony::kMessage)});
  const Format thought =
      sequence({tag("<|channel|>analysis<|message|>", text, std::string(harmony::kEnd)), literal(std::string(harmony::kStart))});
  std::vector<Format> messages;
  if (!shape.must_call) {
    const Format content = shape.json_schema.empty() ? text_without_calls(shape) : content_of_schema(shape.json_schema);
    messages.push_back(sequence({literal(std::string(harmony::kFinalHeader)), content}));
  }
  for (const ToolSchema& tool : shape.tools) {
    messages.push_back(harmony_call(tool.name, enforceable_schema(tool.parameters)));
  }
  return sequence({maybe(thought), either(messages)});
}

Format response_format(const ResponseShape& shape) {
  if (shape.thought.open == harmony::kChannel) {
    return harmony_response(shape);
  }
  std::vector<Format> parts;
  if (!shape.thought.close.empty()) {
    const Format thought = tag(shape.thought.open, {{"type", "any_text"}}, shape.thought.close);
    parts.push_back(shape.thought.open.empty() ? thought : maybe(thought));
  }
  parts.push_back(some_whitespace());
  parts.push_back(answer(shape));
  return sequence(parts);
}

}  // namespace

std::string structural_tag(const ResponseShape& shape) {
  return dump_json(Format({{"type", "structural_tag"}, {"format", response_format(shape)}}));
}

}  // namespace rhea
