// Writes the request for a chat completion, in each of the forms that servers accept.
#pragma once

#include "rhea/eval/asked_chat.h"

#include <string_view>

namespace rhea {

struct RequestSettings {
  std::int64_t max_new_tokens = 0;
  double temperature = 0;
  std::int64_t seed = 0;         // a chat samples with this plus its index
  jinja::Value extra_body = {};  // members that are added or replace others; a null removes one
};

// Returns None for an empty setting. Throws UsageError unless it is a JSON object that leaves the chat and its reply alone.
jinja::Value read_extra_body(std::string setting, const std::string& key);

// What response_format asks for. With the last two, the prompt has the schema.
enum class SchemaForm : std::uint8_t { kStrict, kLoose, kAnyObject, kNone };

struct RequestForm {
  SchemaForm schema = SchemaForm::kStrict;
  bool drops_seed = false;
  bool has_new_limit_name = false;
  bool drops_temperature = false;
  bool drops_system_role = false;  // its text then begins the next message
  bool repeats_schema = false;     // in the prompt, for a server that ignores response_format

  [[nodiscard]] bool tells_schema() const { return repeats_schema || schema >= SchemaForm::kAnyObject; }
};

// Saved replies are found by the text of this in the form kLoose, which must therefore never change.
std::string chat_request(const std::string& model, const RequestSettings& settings, const AskedChat& chat, RequestForm form);

// Returns `first` and the forms that give up more, those with the least loss first.
std::vector<RequestForm> forms_from(RequestForm first);

// Moves those forms to the front that differ from a rejected one in a member that the server's message names. Tells
// whether there is one.
bool prefer_forms_by_error(const RequestForm& rejected, std::string_view message, std::vector<RequestForm>& forms);

}  // namespace rhea
