// In an object with an optional property, the model chooses the order of the keys, with these exceptions. More than five required
// properties keep their order among themselves. In Qwen's XML and Gemma's tool calls, objects of more than five properties keep
// the schema's order, and Python-style arguments always do.
#include "rhea/inference/grammar/structural_tag.h"

#include "rhea/chat/harmony.h"
#include "rhea/core/error.h"
#include "rhea/core/json_string.h"
#include "rhea/core/json_text.h"
#include "rhea/core/json_view.h"
#include "rhea/inference/grammar/json_schema.h"
#include "rhea/inference/module/property_rules.h"

#include <nlohmann/json.hpp>

#include <algorithm>

namespace rhea {
namespace {

using Format = nlohmann::ordered_json;

constexpr int kMaxWhitespace = 24;  // in a row: without a limit, a model that has lost its way writes only that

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

// A string has no quotes here, so more than the line break on each side would become a part of it.
Format xml_parameters(const Format& schema) {
  return json_value(schema, "qwen_xml", /*max_whitespace=*/1);
}

// Returns one or more of `item`, with a separator between them.
Format repeated(const Format& item, const std::string& separator) {
  const Format further = separator.empty() ? item : sequence({literal(separator), item});
  return sequence({item, {{"type", "star"}, {"content", further}}});
}

// Returns a property's schema with the definitions that it may refer to.
Format property_schema(const Format& schema, const std::string& name) {
  Format property = schema["properties"][name];
  for (const char* definitions : {"$defs", "definitions"}) {
    if (property.is_object() && schema.contains(definitions)) {
      property[definitions] = schema[definitions];
    }
  }
  return property;
}

// keyword_arguments() repeats every property, with all definitions, for each argument that can be the first.
void check_keyword_arguments(const std::vector<ToolSchema>& tools) {
  constexpr std::size_t kMaxBytes = 8 << 20;
  constexpr std::size_t kBytesPerArgument = 256;
  std::size_t bytes = 0;
  for (const ToolSchema& tool : tools) {
    const Format schema = enforceable_schema(tool.parameters);
    const std::string text = dump_json(schema);
    const Format properties = schema.value("properties", Format::object());
    const std::size_t outside_properties = text.size() - std::min(text.size(), dump_json(properties).size());
    const std::size_t starts =
        1 + properties.size() - std::min(properties.size(), schema.value("required", Format::array()).size());
    bytes += starts * (text.size() + (properties.size() * (outside_properties + kBytesPerArgument)));
    if (bytes > kMaxBytes) {
      fail_usage("the tools have too many optional parameters for this model's format of calls");
    }
    if (text.find(R"("$ref":"#")") != std::string::npos) {
      fail_usage(R"("$ref": "#" is not supported in this model's format of calls)");
    }
  }
}

// key=value, key=value: in the schema's order, with values as JSON. Built from the last property to the first.
Format keyword_arguments(const Format& schema) {
  const Format properties = schema.value("properties", Format::object());
  const Format required = schema.value("required", Format::array());
  std::vector<Format> rest;                    // the later arguments, each behind a comma
  std::vector<Format> starts = {literal("")};  // a choice for each argument that can be the first
  for (auto property = properties.rbegin(); property != properties.rend(); ++property) {
    const Format argument = sequence({literal(property.key() + "="), json_value(property_schema(schema, property.key()))});
    const bool is_required = std::count(required.begin(), required.end(), property.key()) > 0;
    if (is_required) {
      starts.clear();
    }
    rest.insert(rest.begin(), argument);
    starts.push_back(sequence(rest));
    const Format behind_comma = sequence({literal(", "), argument});
    rest.front() = is_required ? behind_comma : maybe(behind_comma);
  }
  return either(starts);
}

// The template puts the recipient before the channel, and the published models mostly put it behind.
Format harmony_call(const std::string& name, const Format& schema) {
  const std::string recipient = " to=functions." + name;
  const std::string channel = "<|channel|>commentary";
  const Format type = either({literal(" json"), literal(" <|constrain|>json"), literal("<|constrain|>json")});
  return sequence({either({literal(recipient + channel), literal(channel + recipient)}), maybe(type),
                   literal(std::string(harmony::kMessage)), json_value(schema)});
}

Format call_tag(ToolCallFormat format, const ToolSchema& tool) {
  const Format schema = enforceable_schema(tool.parameters);
  const std::string named = "{\"name\": " + json_string(tool.name);
  switch (format) {
    case ToolCallFormat::kLlama: return tag(named + ", \"parameters\": ", json_value(schema), "}");
    case ToolCallFormat::kMistralList: return tag(named + ", \"arguments\": ", json_value(schema), "}");
    case ToolCallFormat::kMistral: return tag("[TOOL_CALLS]" + tool.name + "[ARGS]", json_value(schema), "");
    case ToolCallFormat::kQwenXml:
      return tag("<tool_call>\n<function=" + tool.name + ">\n", xml_parameters(schema), "\n</function>\n</tool_call>");
    case ToolCallFormat::kGemma: return tag("<|tool_call>call:" + tool.name, json_value(schema, "gemma"), "<tool_call|>");
    case ToolCallFormat::kOlmo:
    case ToolCallFormat::kPythonic: return tag(tool.name + "(", keyword_arguments(schema), ")");
    case ToolCallFormat::kArgumentsOnly: return json_value(schema);
    case ToolCallFormat::kHarmony: return harmony_call(tool.name, schema);
    case ToolCallFormat::kHermes: break;
  }
  return tag("<tool_call>\n" + named + ", \"arguments\": ", json_value(schema), "}\n</tool_call>");
}

// Returns all calls of a response.
Format tool_calls(const ResponseShape& shape) {
  if (shape.call_format == ToolCallFormat::kPythonic || shape.call_format == ToolCallFormat::kOlmo) {
    check_keyword_arguments(shape.tools);
  }
  std::vector<Format> tags;
  tags.reserve(shape.tools.size());
  for (const ToolSchema& tool : shape.tools) {
    tags.push_back(call_tag(shape.call_format, tool));
  }
  const auto calls = [&](const std::string& separator) {
    return shape.parallel_calls ? repeated(either(tags), separator) : either(tags);
  };
  switch (shape.call_format) {
    case ToolCallFormat::kLlama: return sequence({maybe(literal("<|python_tag|>")), either(tags)});
    case ToolCallFormat::kHarmony:
    case ToolCallFormat::kArgumentsOnly: return either(tags);
    case ToolCallFormat::kMistralList: return sequence({literal("[TOOL_CALLS]"), some_whitespace(), tag("[", calls(", "), "]")});
    case ToolCallFormat::kPythonic: return tag("<|tool_call_start|>[", calls(", "), "]<|tool_call_end|>");
    case ToolCallFormat::kOlmo: return tag("<function_calls>", calls("\n"), "</function_calls>");
    case ToolCallFormat::kMistral:
    case ToolCallFormat::kGemma: return calls("");
    case ToolCallFormat::kQwenXml:
    case ToolCallFormat::kHermes: break;
  }
  return calls("\n");
}

// The parser reads a call in any format, so free text may begin none.
Format text_without_calls() {
  return {{"type", "any_text"}, {"excludes", tool_call_markers()}};
}

Format text_or_calls(const ResponseShape& shape) {
  if (shape.call_format != ToolCallFormat::kLlama) {
    return sequence({text_without_calls(), maybe(tool_calls(shape))});
  }
  const Format not_json = {{"type", "regex"}, {"pattern", R"([^{<\[ \t\r\n])"}};  // which would be read as a call
  return either({sequence({not_json, text_without_calls()}), tool_calls(shape)});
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
  if (shape.json_schema.empty()) {
    return text_or_calls(shape);
  }
  const Format content = content_of_schema(shape.json_schema);
  return shape.tools.empty() ? content : either({content, tool_calls(shape)});
}

// An optional thought, and then a message that is either the answer or a call.
Format harmony_response(const ResponseShape& shape) {
  const Format text = {{"type", "any_text"}, {"excludes", Format::array({harmony::kMessage})}};
  const Format thought =
      sequence({tag("<|channel|>analysis<|message|>", text, std::string(harmony::kEnd)), literal(std::string(harmony::kStart))});
  std::vector<Format> messages;
  if (!shape.must_call) {
    const Format content = shape.json_schema.empty() ? text_without_calls() : content_of_schema(shape.json_schema);
    messages.push_back(sequence({literal(std::string(harmony::kFinalHeader)), content}));
  }
  if (!shape.tools.empty()) {
    messages.push_back(tool_calls(shape));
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
