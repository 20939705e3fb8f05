// Adapts normalized messages to the forms that one chat template renders correctly.
//
// Templates disagree on whether content may be a list of parts or an object, whether tool arguments are an object or a JSON
// string, where reasoning stands, and how many calls a message may have. Given the wrong form, most print a Python repr, an
// escaped string or nothing. Probe conversations tell which forms work.
#pragma once

#include "rhea/chat/chat_template.h"
#include "rhea/chat/thinking.h"

#include <set>
#include <string>
#include <vector>

namespace rhea {

class TemplateDialect {
 public:
  TemplateDialect() = default;
  // `fixed` holds the template's variables.
  TemplateDialect(const ChatTemplate& chat_template, const ChatInput& fixed);

  // Training and the server both go through these. A second pass changes nothing. Throws jinja::Problem for tool arguments that
  // are not JSON, unless the template takes them as text.
  std::vector<jinja::Value> adapt(std::vector<jinja::Value> messages, const TemplateVariables& variables) const;
  jinja::Value adapt_tools(const jinja::Value& tools) const;

  bool renders_tool_calls() const { return takes_string_arguments_ || takes_object_arguments_; }
  bool takes_single_calls() const { return takes_single_calls_; }
  // Tells whether the template has only a thought for such text, and these variables switch thinking off.
  bool drops_text_beside_calls(const TemplateVariables& variables) const;

 private:
  void probe_reasoning(const ChatTemplate& chat_template, ChatInput fixed);
  void probe_calls(const ChatTemplate& chat_template, const ChatInput& fixed);
  void probe_definitions(const ChatTemplate& chat_template, ChatInput fixed);
  std::vector<jinja::Value> with_ordered_results(const std::vector<jinja::Value>& messages) const;
  jinja::Value adapt_reasoning(const jinja::Value& response, bool drops_text) const;
  jinja::Value adapt_message(jinja::Value message) const;
  jinja::Value adapt_call(const jinja::Value& call) const;

  std::set<std::string, std::less<>> roles_with_parts_, roles_with_objects_;
  bool takes_string_arguments_ = false, takes_object_arguments_ = false;
  bool separates_reasoning_ = false;  // it stands in a field of its own, and else between <think> and </think> in the content
  bool splits_mentions_ = false;      // without that field, the template takes any </think> for the end of a thought
  bool takes_single_calls_ = false;
  bool needs_short_ids_ = false;
  bool needs_call_before_result_ = false;
  bool thinks_beside_calls_ = false;  // text beside a call is written as reasoning, and the template rejects both together
  ThinkingSupport thinking_ = ThinkingSupport::kNone;  // probed only for such a template
  bool needs_descriptions_ = false;
  bool needs_text_defaults_ = false;
};

// One tool, for probing how a template renders chats that have tools.
jinja::Value probe_tools();

}  // namespace rhea
