// Adapts normalized messages to the forms that one chat template renders correctly.
//
// Templates disagree on whether content may be a list of parts or an object, and on whether tool arguments are an object or a
// JSON string. Given the wrong form, most print a Python repr, an escaped string or nothing. Probe conversations tell which forms
// work.
#pragma once

#include "rhea/chat/chat_template.h"

#include <set>
#include <string>
#include <vector>

namespace rhea {

class TemplateDialect {
 public:
  TemplateDialect() = default;
  // `fixed` holds the template's variables.
  TemplateDialect(const ChatTemplate& chat_template, const ChatInput& fixed);

  // Converts only what the template cannot take as it is. Throws jinja::Problem for tool arguments that are not JSON.
  jinja::Value adapt(jinja::Value message) const;

  bool renders_tool_calls() const { return takes_string_arguments_ || takes_object_arguments_; }

 private:
  jinja::Value adapt_call(const jinja::Value& call) const;

  std::set<std::string, std::less<>> roles_with_parts_, roles_with_objects_;
  bool takes_string_arguments_ = false, takes_object_arguments_ = false;
  bool separates_reasoning_ = false;  // the template would write <think> in a message's content as part of the answer
};

// Merges consecutive messages of one role and puts an empty user message before a leading response, for templates that demand
// alternating roles. Returns no messages if there is nothing to change.
std::vector<jinja::Value> make_roles_alternate(const std::vector<jinja::Value>& messages);

// One tool, for probing how a template renders chats that have tools.
jinja::Value probe_tools();

}  // namespace rhea
