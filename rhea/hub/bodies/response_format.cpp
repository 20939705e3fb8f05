#include <nlohmann/json.hpp>
#include "rhea/core/json_text.h"
#include "rhea/hub/api_reply.h"
#include "rhea/hub/bodies/members.h"

namespace rhea {
namespace {

constexpr std::string_view kAnyJsonFormat = R"({"type":"json_object"})";

std::string format_of_schema(const JsonView& schema, const JsonView& described) {
  const std::string name = scalar_member(described, {"name"});
  nlohmann::ordered_json format = {{"name", name.empty() ? "response" : name}, {"schema", parse_ordered_json(schema.to_json())}};
  if (scalar_member(described, {"strict"}) == "true") {
    format["strict"] = true;
  }
  return dump_json(nlohmann::ordered_json{{"type", "json_schema"}, {"json_schema", format}});
}

// The Responses API has no level "json_schema", and Ollama takes the bare schema.
std::string as_response_format(const JsonView& written) {
  JsonParser parser;
  const JsonView format = as_structure(written, parser).value_or(written);
  const JsonView described = find_member(format, {"json_schema"}).value_or(format);
  if (const auto schema = find_member(described, {"schema"}); schema && schema->is_object()) {
    return format_of_schema(*schema, described);
  }
  if (find_member(described, {"properties"})) {
    return format_of_schema(described, described);
  }
  return std::string(scalar_member(format, {"type"}) == "json_object" ? kAnyJsonFormat : "");
}

std::string format_of_request(const JsonView& request) {
  if (const auto format = find_member(request, {"response_format"})) {
    return as_response_format(*format);
  }
  if (!find_member(request, {"model", "contents"})) {
    return {};  // the other names are too common
  }
  const JsonView options = find_member(request, {"text", "output_config", "generation_config", "config"}).value_or(request);
  const auto format = find_member(options, {"format", "output_format", "response_json_schema"});
  if (format && format->is_object()) {
    return as_response_format(*format);
  }
  const std::string type = scalar_member(options, {"format", "response_mime_type"});
  return std::string(type == "json" || type == "application/json" ? kAnyJsonFormat : "");
}

std::string find_response_format(const JsonView& value, int levels) {
  JsonParser parser;
  const auto object = as_structure(value, parser);
  if (levels == 0 || !object || !object->is_object()) {
    return {};
  }
  std::string format = find_member(*object, {"messages", "input", "contents", "prompt"}) ? format_of_request(*object) : "";
  for (const auto& [name, member] : object->fields()) {
    if (format.empty()) {
      format = find_response_format(member, levels - 1);
    }
  }
  return format;
}

}  // namespace

std::string logged_response_format(const JsonView& record) {
  return find_response_format(record, /*levels=*/4);
}

}  // namespace rhea
