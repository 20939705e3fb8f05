#include "rhea/pretrained/text_prompt.h"

#include "rhea/chat/find_template.h"
#include "rhea/config/dataset_config.h"
#include "rhea/config/spec/dataset_spec.h"
#include "rhea/core/error.h"
#include "rhea/core/json_string.h"
#include "rhea/core/json_text.h"
#include "rhea/data/sample_formats/template_variables.h"
#include "rhea/pretrained/description.h"
#include "rhea/tokenizers/tokenizer.h"

#include <fmt/format.h>

namespace rhea {
namespace {

struct AroundField {
  std::string before;
  std::string after;
};

std::string probe_of_field(const std::string& name) {
  return fmt::format("Text of {}.", name);
}

std::string render_with_fields(const ChatTemplate& prompt, const std::set<std::string>& names) {
  TemplateVariables variables;
  for (const std::string& name : names) {
    variables.emplace_back(name, probe_of_field(name));
  }
  return prompt.render_prompt(variables);
}

// Alpaca's second field, `input`, is optional. Both texts are empty if the template has no single field that it just prints.
AroundField text_around_field(const std::string& setting) {
  try {
    const ChatTemplate prompt = read_prompt_template(setting);
    std::set<std::string> fields = names_in_tags(prompt.source());
    const std::string with_all = render_with_fields(prompt, fields);
    std::erase_if(fields, [&](const std::string& name) { return with_all.find(probe_of_field(name)) == std::string::npos; });
    if (fields.contains("instruction")) {
      fields.erase("input");
    }
    if (fields.size() != 1) {
      return {};
    }
    const std::string text = render_with_fields(prompt, fields);
    const std::string probe = probe_of_field(*fields.begin());
    const std::size_t at = text.find(probe);
    if (at == std::string::npos || at != text.rfind(probe)) {
      return {};
    }
    return {.before = text.substr(0, at), .after = text.substr(at + probe.size())};
  } catch (const InputError&) {
    return {};
  }
}

std::string chat_template_of_prompts(const DatasetConfig& trained, bool adds_bos) {
  auto [before, after] = text_around_field(trained.prompt_template);
  const std::string space = after.ends_with(' ') ? " " : "";  // belongs to the response's first token
  after.resize(after.size() - space.size());
  return fmt::format(
      "{}{{%- for message in messages -%}}"
      "{{%- if message.role == 'assistant' -%}}{{{{ {} + message.content + eos_token }}}}"
      "{{%- elif message.role == 'system' -%}}{{{{ message.content + '\\n\\n' }}}}"
      "{{%- else -%}}{{{{ {} + message.content + {} }}}}{{%- endif -%}}{{%- endfor -%}}",
      adds_bos ? "{{- bos_token -}}" : "", json_string(space), json_string(before), json_string(after));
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
