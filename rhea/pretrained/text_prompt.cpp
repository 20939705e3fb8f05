#include "rhea/pretrained/text_prompt.h"

#include "rhea/chat/find_template.h"
#include "rhea/config/dataset_config.h"
#include "rhea/config/spec/dataset_spec.h"
#include "rhea/core/error.h"
#include "rhea/data/sample_formats/template_variables.h"
#include "rhea/pretrained/description.h"
#include "rhea/tokenizers/tokenizer.h"

#include <fmt/format.h>
#include <set>

namespace rhea {
namespace {

std::string render_with_fields(const ChatTemplate& prompt, const std::set<std::string>& names, const std::string& changed) {
  TemplateVariables variables;
  for (const std::string& name : names) {
    variables.emplace_back(name, name == changed ? "Other words, and more of them." : "A text.");
  }
  return prompt.render_prompt(variables);
}

// Returns Jinja that sets `prompt` from `message`. Alpaca's second field, `input`, is optional.
std::string prompt_of_message(const std::string& setting) {
  constexpr const char* kWholeMessage = "{%- set prompt = message.content -%}";
  try {
    const ChatTemplate prompt = read_prompt_template(setting);
    const std::set<std::string> names = names_in_tags(prompt.source());
    const std::string usual = render_with_fields(prompt, names, "");
    std::set<std::string> fields = names;
    std::erase_if(fields, [&](const std::string& name) { return render_with_fields(prompt, names, name) == usual; });
    if (fields.contains("instruction")) {
      fields.erase("input");
    }
    if (fields.size() != 1) {
      return kWholeMessage;
    }
    std::string_view source = prompt.source();
    source.remove_suffix(source.ends_with('\n') ? 1 : 0);  // as Jinja does at the end of a template
    return fmt::format("{{%- set {} = message.content -%}}{{%- set prompt %}}{{{{ '' }}}}{}{{{{ '' }}}}{{% endset -%}}",
                       *fields.begin(), source);
  } catch (const InputError&) {
    return kWholeMessage;
  }
}

// A space at the end of a prompt belongs to the response's first token.
std::string chat_template_of_prompts(const DatasetConfig& trained, bool adds_bos) {
  return fmt::format(
      "{}{{%- set rhea_turn = namespace(space='') -%}}{{%- for message in messages -%}}"
      "{{%- if message.role == 'assistant' -%}}{{{{ rhea_turn.space + message.content + eos_token }}}}"
      "{{%- elif message.role == 'system' -%}}{{{{ message.content + '\\n\\n' }}}}"
      "{{%- else -%}}{}{{%- set rhea_turn.space = ' ' if prompt.endswith(' ') else '' -%}}"
      "{{{{ prompt[:-1] if rhea_turn.space else prompt }}}}{{%- endif -%}}{{%- endfor -%}}",
      adds_bos ? "{{- bos_token -}}" : "", prompt_of_message(trained.prompt_template));
}

}  // namespace

void apply_text_prompts(const Description& trained, Pretrained& source) {
  const DatasetConfig& dataset = trained.dataset;
  const std::string format = dataset.format == "auto" ? name_of(spec_of(dataset).format) : dataset.format;
  if (!trained.has_text_prompts() && (!trained.is_finetune() || format != "text")) {
    return;
  }
  source.adds_bos = dataset.add_bos == "auto" ? load_tokenizer(source.tokenizer)->adds_bos() : dataset.add_bos == "true";
  if (has_prompt_template(dataset)) {
    source.chat_template = chat_template_of_prompts(dataset, *source.adds_bos);
  }
}

ChatTemplate chat_template_of(const Pretrained& source, const std::string& asked, std::string_view key) {
  if (asked.empty() && !source.chat_template.empty()) {
    return {"dataset.prompt_template", source.chat_template};
  }
  return find_chat_template(asked, source.tokenizer, key);
}

}  // namespace rhea
