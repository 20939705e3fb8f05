#include "rhea/chat/known_templates.h"

#include "rhea/chat/messages.h"
#include "rhea/chat/prompt_settings.h"
#include "rhea/chat/thinking.h"
#include "rhea/core/error.h"

#include <algorithm>
#include <array>

namespace rhea {
namespace {

// As transformers reads them: a tag takes its own line with it.
constexpr auto kTemplates = std::to_array<KnownTemplate>({
    {"chatml", R"({% for message in messages %}
<|im_start|>{{ message.role }}
{{ message.content }}<|im_end|>
{% endfor %}
{% if add_generation_prompt %}
<|im_start|>assistant
{% endif %})"},
    {"llama3", R"({{ bos_token }}{% for message in messages %}
<|start_header_id|>{{ message.role }}<|end_header_id|>

{{ message.content | trim }}<|eot_id|>{% endfor %}
{% if add_generation_prompt %}
<|start_header_id|>assistant<|end_header_id|>

{% endif %})"},
    {"gemma", R"({{ bos_token }}{% for message in messages if message.role != 'system' %}
<start_of_turn>{{ 'model' if message.role == 'assistant' else message.role }}
{% if loop.first and messages[0].role == 'system' %}
{{ messages[0].content | trim }}

{% endif %}
{{ message.content | trim }}<end_of_turn>
{% endfor %}
{% if add_generation_prompt %}
<start_of_turn>model
{% endif %})"},
    {"alpaca", R"({{ bos_token }}{% for message in messages %}
{% if message.role == 'system' %}
{{ message.content }}

{% elif message.role == 'user' %}
### Instruction:
{{ message.content }}

{% else %}
### Response:
{{ message.content }}{{ eos_token }}

{% endif %}
{% endfor %}
{% if add_generation_prompt %}
### Response:
{% endif %})"},
});

// It must also run in transformers and in llama.cpp. Results share a message with each other and with a user's message after
// them, because roles may have to alternate.
constexpr std::string_view kToolsPrologue = R"({%- macro rhea_text_of(content) -%}
  {%- if content is string -%}{{ content }}
  {%- elif content is not defined or content is none -%}
  {%- elif content is sequence and content is not mapping and content and content[0] is mapping and content[0].type == 'text' -%}
    {%- for part in content %}{{ part.text if part.text is string and part | length == 2 else (part | tojson) }}{% endfor -%}
  {%- else -%}{{ content | tojson }}
  {%- endif -%}
{%- endmacro -%}
{%- set rhea_chat = namespace(messages=[], text='', rest=messages) -%}
{%- if tools -%}
  {%- if messages and messages[0].role == 'system' -%}
    {%- set rhea_chat.text = rhea_text_of(messages[0].content) + '\n\n' -%}
    {%- set rhea_chat.rest = messages[1:] -%}
  {%- endif -%}
  {%- set rhea_chat.text = rhea_chat.text + 'You have these tools:\n<tools>' -%}
  {%- for tool in tools -%}
    {%- set rhea_tool = {'type': 'function', 'function': tool.function if tool.function else tool} -%}
    {%- set rhea_chat.text = rhea_chat.text + '\n' + (rhea_tool | tojson) -%}
  {%- endfor -%}
  {%- set rhea_chat.text = rhea_chat.text + '\n</tools>\nIf you need one, call it. Otherwise answer directly.' -%}
  {%- set rhea_chat.messages = [{'role': 'system', 'content': rhea_chat.text}] -%}
  {%- set rhea_chat.text = '' -%}
{%- endif -%}
{%- for message in rhea_chat.rest -%}
  {%- if message.role in ['tool', 'ipython'] -%}
    {%- set rhea_result = '<tool_response>\n' + rhea_text_of(message.content) + '\n</tool_response>' -%}
    {%- set rhea_chat.text = rhea_chat.text + ('\n' if rhea_chat.text else '') + rhea_result -%}
    {%- if loop.last or rhea_chat.rest[loop.index0 + 1].role not in ['tool', 'ipython', 'user'] -%}
      {%- set rhea_chat.messages = rhea_chat.messages + [{'role': 'user', 'content': rhea_chat.text}] -%}
      {%- set rhea_chat.text = '' -%}
    {%- endif -%}
  {%- elif rhea_chat.text -%}
    {%- set rhea_chat.text = rhea_chat.text + '\n' + rhea_text_of(message.content) -%}
    {%- set rhea_chat.messages = rhea_chat.messages + [{'role': 'user', 'content': rhea_chat.text}] -%}
    {%- set rhea_chat.text = '' -%}
  {%- elif message.tool_calls -%}
    {%- set rhea_chat.text = rhea_text_of(message.content) if message.content else '' -%}
    {%- for entry in message.tool_calls -%}
      {%- set rhea_call = entry.function if entry.function else entry -%}
      {%- set rhea_json = '{"name": "' + rhea_call.name + '", "arguments": ' + (rhea_call.arguments | tojson) + '}' -%}
      {%- set rhea_chat.text = rhea_chat.text + ('\n' if rhea_chat.text else '') + '<tool_call>\n' + rhea_json + '\n</tool_call>' -%}
    {%- endfor -%}
    {%- set rhea_chat.messages = rhea_chat.messages + [{'role': 'assistant', 'content': rhea_chat.text}] -%}
    {%- set rhea_chat.text = '' -%}
  {%- else -%}
    {%- set rhea_chat.messages = rhea_chat.messages + [message] -%}
  {%- endif -%}
{%- endfor -%}
{%- set messages = rhea_chat.messages -%}
{%- set tools = none %}
)";

constexpr std::string_view kSystemAsUser =
    R"({%- if messages[1:] and messages[0].role == 'system' and messages[1].role == 'user' -%}
  {%- set rhea_first = rhea_text_of(messages[0].content) + '\n\n' + rhea_text_of(messages[1].content) -%}
  {%- set messages = [{'role': 'user', 'content': rhea_first}] + messages[2:] -%}
{%- endif %}
)";

}  // namespace

std::span<const KnownTemplate> known_templates() {
  return kTemplates;
}

const KnownTemplate* find_known_template(std::string_view name) {
  const auto* const found = std::ranges::find(kTemplates, name, &KnownTemplate::name);
  return found == kTemplates.end() ? nullptr : found;
}

ChatTemplate with_tools_prologue(const ChatTemplate& own) {
  if (own.takes_only_parts()) {
    fail_usage("{} cannot add tools to {}, which takes no plain text. Use another model, or a .jinja file of your own",
               kToolsTemplate, own.name());
  }
  const bool has_system_role =
      own.try_render(probe_variables({}), {make_message("system", "Be brief."), make_message("user", "Hello")}).has_value();
  return {std::string(kToolsTemplate),
          fmt::format("{}{}{}", kToolsPrologue, has_system_role ? "" : kSystemAsUser, without_prompt_settings(own.source()))};
}

}  // namespace rhea
