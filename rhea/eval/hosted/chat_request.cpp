#include "rhea/eval/hosted/chat_request.h"

#include "rhea/chat/messages.h"
#include "rhea/chat/normalize/message_fields.h"
#include "rhea/core/json_string.h"
#include "rhea/core/lower_case.h"
#include "rhea/inference/grammar/json_schema.h"

#include <fmt/ranges.h>

#include <algorithm>

namespace rhea {
namespace {

using RequestMembers = std::vector<std::pair<std::string, std::string>>;  // names and JSON; one without JSON is left out

// The API wants arguments as JSON text, and an id for each call.
jinja::Value call_for_api(const jinja::Value& call, std::size_t number) {
  const jinja::Value function = get_field(call, "function");
  const jinja::Value arguments = get_field(function, "arguments");
  const jinja::Value id = get_field(call, "id");
  return jinja::Value::dictionary(
      {{"id", id.is_none() ? jinja::Value(tool_call_id(number)) : id},
       {"type", "function"},
       {"function", with_field(function, "arguments", arguments.is_string() ? arguments : jinja::to_json(arguments, {}))}});
}

// Leaves out what servers reject, such as weights and reasoning.
jinja::Value messages_for_api(const std::vector<jinja::Value>& messages) {
  std::vector<jinja::Value> converted;
  std::vector<jinja::Value> calls;
  std::size_t results = 0;
  for (const jinja::Value& message : messages) {
    jinja::Value own = jinja::Value::dictionary({{"role", get_field(message, "role")}, {"content", content_text(message)}});
    const std::size_t first = calls.size();
    for (const jinja::Value& call : list_field(message, "tool_calls")) {
      calls.push_back(call_for_api(call, calls.size()));
    }
    if (calls.size() > first) {
      own = with_field(own, "tool_calls", jinja::Value::list({calls.begin() + static_cast<std::ptrdiff_t>(first), calls.end()}));
      results = first;
    }
    if (string_field(message, "role") == "tool") {
      const jinja::Value id = get_field(message, "tool_call_id");
      own = with_field(own, "tool_call_id", id.is_none() && results < calls.size() ? get_field(calls[results], "id") : id);
      ++results;
    }
    converted.push_back(std::move(own));
  }
  return jinja::Value::list(std::move(converted));
}

// Datasets and the former API list bare functions, which servers reject.
jinja::Value tools_for_api(const jinja::Value& tools) {
  std::vector<jinja::Value> items = jinja::iterate(tools);
  for (jinja::Value& tool : items) {
    const jinja::Value function = get_field(tool, "function");
    if (get_field(tool, "type").is_none()) {
      tool = jinja::Value::dictionary({{"type", "function"}, {"function", function.is_none() ? tool : function}});
    }
  }
  return jinja::Value::list(std::move(items));
}

std::string instruction_of(const AskedChat& chat, RequestForm form) {
  if (chat.json_schema.empty() || chat.is_schema_a_hint || (chat.instruction.empty() && !form.tells_schema())) {
    return chat.instruction;
  }
  return fmt::format("{}{}Reply only with JSON that fits this schema:\n{}", chat.instruction, chat.instruction.empty() ? "" : " ",
                     chat.json_schema);
}

std::vector<jinja::Value> instructed_messages(const AskedChat& chat, RequestForm form) {
  std::vector<jinja::Value> messages = chat.messages;
  const auto has_system = [&messages] { return !messages.empty() && string_field(messages.front(), "role") == "system"; };
  const std::string instruction = instruction_of(chat, form);
  if (!instruction.empty() && has_system()) {
    messages.front() = make_message("system", content_text(messages.front()) + "\n\n" + instruction);
  } else if (!instruction.empty()) {
    messages.insert(messages.begin(), make_message("system", instruction));
  }
  if (form.drops_system_role && has_system() && messages.size() > 1 && string_field(messages[1], "role") == "user") {
    messages[1] = make_message("user", content_text(messages[0]) + "\n\n" + content_text(messages[1]));
    messages.erase(messages.begin());
  }
  return messages;
}

bool describes_object(std::string schema) {
  const std::string name = "the schema";
  JsonParser parser;
  const JsonView root = parser.parse(name, schema, /*has_long_integers=*/true);
  return root.is_object() && root.has("type") && root["type"].to_json() == R"("object")";
}

std::string response_format_of(const std::string& schema, SchemaForm form) {
  if (schema.empty() || form == SchemaForm::kNone) {
    return {};
  }
  if (form == SchemaForm::kAnyObject || (form == SchemaForm::kStrict && schema == kAnyObjectSchema)) {
    return describes_object(schema) ? R"({"type": "json_object"})" : "";
  }
  return fmt::format(R"({{"type": "json_schema", "json_schema": {{"name": "response", {}"schema": {}}}}})",
                     form == SchemaForm::kStrict ? R"("strict": true, )" : "", schema);
}

void apply_extra_body(const jinja::Dictionary& extra, RequestMembers& members) {
  const bool has_limit = extra.find("max_tokens") != nullptr || extra.find("max_completion_tokens") != nullptr;
  std::erase_if(members, [&](const auto& member) {
    return extra.find(member.first) != nullptr || (has_limit && member.first.starts_with("max_"));
  });
  for (const auto& [name, value] : extra.items) {
    members.emplace_back(name, value.is_none() ? "" : jinja::to_json(value, {}));
  }
}

void add_forms_with(bool RequestForm::* change, std::vector<RequestForm>& forms) {
  for (RequestForm form : std::vector(forms)) {
    if (!std::exchange(form.*change, true)) {
      forms.push_back(form);
    }
  }
}

}  // namespace

jinja::Value read_extra_body(std::string setting, const std::string& key) {
  if (setting.empty()) {
    return {};
  }
  try {
    JsonParser parser;
    const JsonView body = parser.parse(key, setting);
    for (const std::string_view name : body.names()) {
      if (name == "messages" || name == "model" || name == "stream" || name == "n") {
        body[name].refuse("this member cannot be changed");
      }
    }
    return to_jinja(body);
  } catch (const Error& error) {
    fail_usage(R"({}. Give a JSON object such as '{{"reasoning_effort": "low"}}')", error.what());
  }
}

std::string chat_request(const std::string& model, const RequestSettings& settings, const AskedChat& chat, RequestForm form) {
  const std::uint64_t seed = static_cast<std::uint64_t>(settings.seed) + static_cast<std::uint64_t>(chat.index);
  RequestMembers members = {
      {"messages", jinja::to_json(messages_for_api(instructed_messages(chat, form)), {})},
      {form.has_new_limit_name ? "max_completion_tokens" : "max_tokens", std::to_string(settings.max_new_tokens)},
      {"temperature", form.drops_temperature ? "" : fmt::format("{}", settings.temperature)},
      {"model", model.empty() ? "" : json_string(model)},
      {"seed", settings.temperature > 0 && !form.drops_seed ? std::to_string(seed) : ""},
      {"tools", chat.tools.truth() ? jinja::to_json(tools_for_api(chat.tools), {}) : ""},
      {"response_format", response_format_of(chat.json_schema, form.schema)}};
  if (const jinja::Dictionary* extra = settings.extra_body.dictionary()) {
    apply_extra_body(*extra, members);
  }
  std::vector<std::string> written;
  for (const auto& [name, json] : members) {
    if (!json.empty()) {
      written.push_back(fmt::format("{}: {}", json_string(name), json));
    }
  }
  return fmt::format("{{{}}}", fmt::join(written, ", "));
}

std::vector<RequestForm> forms_from(RequestForm first) {
  std::vector<RequestForm> forms;
  for (const SchemaForm schema : {SchemaForm::kStrict, SchemaForm::kLoose, SchemaForm::kAnyObject, SchemaForm::kNone}) {
    if (schema >= first.schema) {
      forms.emplace_back(first).schema = schema;
    }
  }
  for (const auto change : {&RequestForm::drops_seed, &RequestForm::drops_temperature, &RequestForm::has_new_limit_name,
                            &RequestForm::drops_system_role}) {
    add_forms_with(change, forms);
  }
  return forms;
}

bool prefer_forms_by_error(const RequestForm& rejected, std::string_view message, std::vector<RequestForm>& forms) {
  const std::string text = lower_case(std::string(message));
  const auto names = [&text](std::string_view word) { return text.find(word) != std::string::npos; };
  const auto others = std::ranges::stable_partition(forms, [&](const RequestForm& form) {
    return (form.drops_seed != rejected.drops_seed && names("seed")) ||
           (form.drops_temperature != rejected.drops_temperature && names("temperature")) ||
           (form.has_new_limit_name != rejected.has_new_limit_name && names("max_completion_tokens")) ||
           (form.schema != rejected.schema && (names("response_format") || names("schema")));
  });
  return others.begin() != forms.begin();
}

}  // namespace rhea
