// A strict tool whose schema cannot be enforced is rejected, and any other falls back to its parameter names. With a
// response_format, the model sees a fine-tune's default tools but does not call them.
#include "rhea/serve/structured/request_shape.h"

#include "rhea/chat/tool_calls.h"
#include "rhea/inference/grammar/json_schema.h"
#include "rhea/serve/parameters.h"

#include <nlohmann/json.hpp>

#include <algorithm>

namespace rhea::serve {
namespace {

constexpr std::size_t kMaxToolBytes = 4 * kMaxSchemaBytes;  // of all schemas in a grammar
constexpr std::size_t kMaxToolName = 256;
constexpr std::string_view kNoParameters = R"({"type":"object","properties":{},"additionalProperties":false})";

struct ToolChoice {
  std::string_view mode = "auto";  // or none, required
  std::string_view name = {};      // of the tool that must be called
};

ToolChoice read_tool_choice(const JsonView& body) {
  if (!body.has("tool_choice")) {
    return {};
  }
  const JsonView choice = body["tool_choice"];
  if (choice.is_object() && choice.string("type", "") == "function") {
    return {.mode = "required", .name = choice["function"]["name"].string()};
  }
  const std::string_view mode = choice.is_string() ? choice.string() : "";
  if (mode != "auto" && mode != "none" && mode != "required") {
    reject_parameter("tool_choice", R"(expected "auto", "none", "required" or a function)", "unsupported_value");
  }
  return {.mode = mode};
}

std::string checked_schema(const JsonView& schema, std::string_view parameter) {
  std::string text = schema.to_json();
  try {
    enforceable_schema(text);
  } catch (const Error& error) {
    reject_parameter(parameter, error.what(), "invalid_json_schema");
  }
  return text;
}

std::string read_response_schema(const JsonView& body) {
  const std::string_view type = body.has("response_format") ? body["response_format"]["type"].string() : "text";
  if (type == "json_schema") {
    return checked_schema(body["response_format"]["json_schema"]["schema"], "response_format");
  }
  if (type != "text" && type != "json_object") {
    reject_parameter("response_format", R"(expected the type "text", "json_object" or "json_schema")", "unsupported_value");
  }
  return std::string(type == "json_object" ? kAnyObjectSchema : "");
}

ToolSchema read_tool_schema(const JsonView& function) {
  ToolSchema tool{.name = std::string(function["name"].string()), .parameters = std::string(kNoParameters)};
  if (!function.has("parameters") || function["parameters"].to_json() == "{}") {
    return tool;
  }
  const JsonView schema = function["parameters"];
  if (!schema.is_object() || !schema.has("type") || schema["type"].to_json() != R"("object")") {
    reject_parameter(schema.key(), R"(expected a schema with "type": "object")", "invalid_json_schema");
  }
  tool.is_strict = function.boolean("strict", false);
  tool.parameters = tool.is_strict ? checked_schema(schema, schema.key()) : schema.to_json();
  return tool;
}

std::vector<ToolSchema> read_callable_tools(const JsonView& tools, std::string_view only_name) {
  std::vector<ToolSchema> schemas;
  std::size_t bytes = 0;
  for (const JsonView& tool : tools.items()) {
    if (only_name.empty() || tool["function"]["name"].string() == only_name) {
      schemas.push_back(read_tool_schema(tool["function"]));
      bytes += schemas.back().name.size() + schemas.back().parameters.size();
    }
    if (bytes > kMaxToolBytes) {
      reject_parameter("tools", fmt::format("the schemas of strict or required tools may have {} bytes in all", kMaxToolBytes));
    }
  }
  if (schemas.empty()) {
    reject_parameter("tool_choice", fmt::format("there is no tool {:?}", only_name));
  }
  return schemas;
}

// Without a format of its own, a model can still be made to write the arguments of one tool, or calls in the most common format.
void add_tools(const JsonView& body, const JsonView& tools, const ChatFormat& chat, ResponseShape& shape) {
  const bool own_format =
      chat.responses()->calls || harmony::is_template(chat.source()) || chat.source().find(kHermesOpen) != std::string::npos;
  const ToolChoice choice = read_tool_choice(body);
  shape.tools = read_callable_tools(tools, choice.name);
  shape.parallel_calls = body.boolean("parallel_tool_calls", true) && choice.name.empty() && own_format;
  shape.is_arguments_only = !own_format && shape.must_call && shape.tools.size() == 1;
}

bool has_strict_tool(const JsonView& tools) {
  return std::ranges::any_of(tools.items(), [](const JsonView& tool) { return tool["function"].boolean("strict", false); });
}

std::shared_ptr<const Grammar> compile_shape(const JsonView& body, const ServedModel& model, const ResponseShape& shape) {
  const std::string_view parameter = shape.json_schema.empty() ? "tools" : "response_format";
  if (body.has("guided_choice") || body.boolean("ignore_eos", false)) {
    reject_parameter(parameter, "a constrained response cannot have guided_choice or ignore_eos");
  }
  if (!model.grammars) {
    reject_parameter(parameter, "this model's responses cannot be constrained", "unsupported_value");
  }
  try {
    return model.grammars->compile(shape);
  } catch (const UsageError& error) {
    reject_parameter(parameter, error.what(), "invalid_json_schema");
  }
}

}  // namespace

bool allows_default_tools(const JsonView& body) {
  return !body.has("tools") && (read_response_schema(body).empty() || read_tool_choice(body).mode == "required");
}

void read_tool_options(const JsonView& body, const std::optional<JsonView>& tools, OutputOptions& output) {
  const ToolChoice choice = read_tool_choice(body);
  if (tools && choice.mode != "none") {
    for (const JsonView& tool : tools->items()) {
      if (tool.string("type", "function") != "function") {
        reject_parameter("tools", "only function tools are supported", "unsupported_value");
      }
      if (tool["function"]["name"].string().size() > kMaxToolName) {
        reject_parameter("tools", fmt::format("a tool's name may have at most {} bytes", kMaxToolName));
      }
      output.tool_names.emplace_back(tool["function"]["name"].string());
      add_text_parameters(tool["function"], output.text_parameters);
    }
  }
  if (choice.mode == "required" && output.tool_names.empty()) {
    reject_parameter("tool_choice", "a tool call is required, but the request has no tools");
  }
}

std::shared_ptr<const Grammar> read_grammar(const JsonView& body, const std::optional<JsonView>& tools, const ServedModel& model,
                                            std::string_view prompt, OutputOptions& output) {
  const ToolChoice choice = read_tool_choice(body);
  ResponseShape shape{.json_schema = read_response_schema(body), .must_call = choice.mode == "required"};
  const bool has_tools = tools && !output.tool_names.empty();
  if (!model.chat || (shape.json_schema.empty() && !shape.must_call && !(has_tools && has_strict_tool(*tools)))) {
    return nullptr;
  }
  shape.format = model.chat->responses().get();
  if (has_tools) {
    add_tools(body, *tools, *model.chat, shape);
  }
  if (shape.is_arguments_only) {
    output.tool_names = {shape.tools.front().name};
    output.is_arguments_only = true;
  }
  if (body.string("reasoning_effort", "") != "none" || prompt.ends_with(harmony::kStart)) {  // which still needs its header
    shape.thought = thought_shape(prompt, model.chat->source(), shape.format);
  }
  output.is_constrained = true;
  output.reads_bare_json = false;  // unless that is the format of calls
  return compile_shape(body, model, shape);
}

}  // namespace rhea::serve
