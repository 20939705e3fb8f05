#include "rhea/inference/grammar/structural_tag.h"

#include "rhea/core/json_string.h"
#include "rhea/inference/grammar/json_schema.h"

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

Format json_value(const Format& schema, const char* style = "json", int max_whitespace = kMaxWhitespace) {
  return {{"type", "json_schema"}, {"json_schema", schema}, {"style", style}, {"max_whitespace_cnt", max_whitespace}};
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

// key=value, key=value: in the schema's order, with values as JSON. Built from the last property to the first.
Format keyword_arguments(const Format& schema) {
  const Format properties = schema.value("properties", Format::object());
  const Format required = schema.value("required", Format::array());
  std::vector<Format> rest;                    // the later arguments, each behind a comma
  std::vector<Format> starts = {literal("")};  // a choice for each argument that can be the first
  for (auto property = properties.rbegin(); property != properties.rend(); ++property) {
    Format value = property.value();
    if (value.is_object() && schema.contains("$defs")) {
      value["$defs"] = schema["$defs"];
    }
    const Format argument = sequence({literal(property.key() + "="), json_value(value)});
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
    case ToolCallFormat::kPythonic: return tag(tool.name + "(", keyword_arguments(schema), ")");
    case ToolCallFormat::kArgumentsOnly: return json_value(schema);
    case ToolCallFormat::kHermes: break;
  }
  return tag("<tool_call>\n" + named + ", \"arguments\": ", json_value(schema), "}\n</tool_call>");
}

// Returns all calls of a response.
Format tool_calls(const ResponseShape& shape) {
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
    case ToolCallFormat::kArgumentsOnly: return either(tags);
    case ToolCallFormat::kMistralList: return sequence({literal("[TOOL_CALLS]"), some_whitespace(), tag("[", calls(", "), "]")});
    case ToolCallFormat::kPythonic: return tag("<|tool_call_start|>[", calls(", "), "]<|tool_call_end|>");
    case ToolCallFormat::kMistral:
    case ToolCallFormat::kGemma: return calls("");
    case ToolCallFormat::kQwenXml:
    case ToolCallFormat::kHermes: break;
  }
  return calls("\n");
}

// The parser reads a call in any format, so free text may begin none.
Format text_without_calls() {
  std::vector<std::string> markers = tool_call_markers();
  markers.emplace_back("{\"name\"");
  return {{"type", "any_text"}, {"excludes", markers}};
}

Format answer(const ResponseShape& shape) {
  if (shape.must_call) {
    return tool_calls(shape);
  }
  if (shape.json_schema.empty()) {
    const bool may_have_preamble = shape.call_format != ToolCallFormat::kLlama;
    return may_have_preamble ? sequence({text_without_calls(), maybe(tool_calls(shape))})
                             : either({text_without_calls(), tool_calls(shape)});
  }
  const Format content = json_value(enforceable_schema(shape.json_schema));
  return shape.tools.empty() ? content : either({content, tool_calls(shape)});
}

}  // namespace

std::string structural_tag(const ResponseShape& shape) {
  std::vector<Format> parts;
  if (!shape.thought.close.empty()) {
    const Format thought = tag(shape.thought.open, {{"type", "any_text"}}, shape.thought.close);
    parts.push_back(shape.thought.open.empty() ? thought : maybe(thought));
  }
  parts.push_back(some_whitespace());
  parts.push_back(answer(shape));
  return Format({{"type", "structural_tag"}, {"format", sequence(parts)}}).dump();
}

}  // namespace rhea
