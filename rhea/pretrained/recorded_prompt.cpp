#include "rhea/pretrained/recorded_prompt.h"

#include "rhea/chat/find_template.h"
#include "rhea/chat/harmony.h"
#include "rhea/chat/prompt_settings.h"
#include "rhea/chat/thinking.h"
#include "rhea/config/finetune_config.h"
#include "rhea/core/error.h"
#include "rhea/core/files.h"
#include "rhea/core/gguf.h"
#include "rhea/core/json_text.h"
#include "rhea/data/resolved_dataset.h"
#include "rhea/data/sample_formats/build_format.h"
#include "rhea/data/sample_formats/detect_format.h"
#include "rhea/data/sample_formats/sample_format.h"
#include "rhea/data/table/table_dataset.h"
#include "rhea/pretrained/inference_defaults.h"
#include "rhea/pretrained/provenance.h"

#include <nlohmann/json.hpp>

#include <algorithm>

namespace rhea {
namespace {

namespace fs = std::filesystem;

using TemplateSources = std::map<std::string, std::string>;

// Returns the GGUF file or the folder that holds a tokenizer's chat templates.
fs::path template_place(const fs::path& tokenizer) {
  return fs::is_directory(tokenizer) || is_gguf(tokenizer) ? tokenizer : tokenizer.parent_path();
}

// A model with a broken template can still continue texts, so that is reported where the template is needed.
TemplateSources readable_templates(const fs::path& tokenizer) {
  try {
    return read_chat_templates(template_place(tokenizer));
  } catch (const InputError&) {
    return {};
  }
}

std::string thinking_of_model(const fs::path& tokenizer) {
  if (const auto provenance = read_provenance(template_place(tokenizer))) {
    return provenance->thinking;
  }
  return embedded_prompt_settings(readable_templates(tokenizer)["default"]).value_or(PromptSettings()).thinking;
}

std::vector<SourceFile> files_of(const DatasetConfig& dataset) {
  return find_sources({.paths = dataset.path, .split = dataset.split, .subset = dataset.subset, .subset_must_apply = false},
                      /*names_stray_files=*/false);
}

// Data that cannot be read is reported by whoever trains on it.
bool has_reasoning_traces(const DatasetConfig& dataset, const Tokenizer& tokenizer, const std::string& thinking) {
  if (is_table(dataset)) {
    return false;
  }
  const FormatOptions options{.name = dataset.format == "auto" ? "chat" : dataset.format,
                              .train_on = TrainOn::kAll,
                              .column_map = dataset.column_map,
                              .chat_template = dataset.chat_template,
                              .thinking = thinking,
                              .chat_template_kwargs = dataset.chat_template_kwargs};
  try {
    return holds_reasoning(files_of(dataset), *build_sample_format(options, tokenizer, tokenizer.file()));
  } catch (const InputError&) {
    return false;
  }
}

bool was_trained_on_chats(const DatasetConfig& dataset) {
  if (dataset.format != "auto") {
    return dataset.format != "text" && dataset.format != "instruct" && !dataset.format.starts_with("preference_text");
  }
  if (dataset.prompt_template != DatasetConfig().prompt_template) {
    return false;
  }
  if (const DataFormat saved = spec_of(dataset).format; saved != DataFormat::kAuto) {
    return saved == DataFormat::kChat;
  }
  try {
    return is_table(dataset) || detect_format(files_of(dataset), dataset.column_map).name == "chat";
  } catch (const InputError&) {
    return true;
  }
}

// It stands if the data is gone.
ThinkingChoice saved_thinking(const DatasetConfig& dataset) {
  const ThinkingChoice saved = spec_of(dataset).thinking;
  try {
    return saved != ThinkingChoice::kOpen && current_spec(dataset) != nullptr ? saved : ThinkingChoice::kOpen;
  } catch (const InputError&) {
    return saved;
  }
}

bool learns_to_reason(const DatasetConfig& dataset, const Tokenizer& tokenizer) {
  const ThinkingChoice saved = saved_thinking(dataset);
  return saved == ThinkingChoice::kOpen ? has_reasoning_traces(dataset, tokenizer, kThinkingOn) : saved == ThinkingChoice::kOn;
}

// With default tools, the default template and "tool_use" become the same one, which is made of both.
ChatTemplate template_to_set(const TemplateSources& sources, const std::string& name, const PromptSettings& settings) {
  const bool has_both = sources.contains("default") && sources.contains("tool_use");
  if (settings.tools.empty() || !has_both || (name != "default" && name != "tool_use")) {
    return {name, without_prompt_settings(sources.at(name))};
  }
  ChatTemplate chat(name, without_prompt_settings(sources.at("default")));
  chat.set_tool_use({name, without_prompt_settings(sources.at("tool_use"))});
  return chat;
}

TemplateSources with_settings_of(const Pretrained& source, const TemplateSources& stored) {
  const PromptSettings settings = prompt_settings_of(source);
  TemplateSources sources = stored;
  for (auto& [name, text] : sources) {
    text = without_prompt_settings(text);
    try {
      text = with_prompt_settings(template_to_set(stored, name, settings), settings, source.tokenizer).source();
    } catch (const InputError&) {
      continue;  // Rhea cannot render this template, so it was not trained with it
    }
  }
  return sources;
}

// Programs disagree on which file wins, so only the .jinja files may hold a template.
void remove_json_templates(const fs::path& folder) {
  fs::remove(folder / "chat_template.json");
  const fs::path path = folder / "tokenizer_config.json";
  if (!fs::exists(path)) {
    return;
  }
  const std::string text = read_file(path);
  if (!is_valid_json(text)) {
    return;
  }
  auto config = parse_ordered_json(text);
  if (config.is_object() && config.erase("chat_template") > 0) {
    write_file(path, dump_json(config, 2) + "\n");
  }
}

}  // namespace

bool has_thinking_template(const fs::path& tokenizer) {
  try {
    const std::optional<ChatTemplate> chat = find_chat_template(template_place(tokenizer));
    return chat && thinking_support(*chat) != ThinkingSupport::kNone;
  } catch (const InputError&) {
    return false;
  }
}

std::string choose_thinking(const DatasetConfig& dataset, const Tokenizer& tokenizer) {
  if (dataset.thinking != "auto") {
    return dataset.thinking;
  }
  const ThinkingSupport support =
      thinking_support(find_chat_template(dataset.chat_template, tokenizer.file(), "dataset.chat_template"));
  if (support == ThinkingSupport::kNone) {
    return kThinkingOfTemplate;
  }
  if (dataset.format != "prompt" || saved_thinking(dataset) != ThinkingChoice::kOpen) {
    return learns_to_reason(dataset, tokenizer) ? kThinkingOn : kThinkingOff;
  }
  std::string inherited = thinking_of_model(tokenizer.file());
  if (inherited == kThinkingOn || inherited == kThinkingOff) {
    return inherited;
  }
  return support == ThinkingSupport::kOnByDefault ? kThinkingOn : kThinkingOff;
}

std::string trained_thinking(const DatasetConfig& dataset, const Tokenizer& tokenizer) {
  std::string mode = choose_thinking(dataset, tokenizer);
  if (mode == kThinkingOfTemplate) {  // llama.cpp would not apply a template's default of no thinking
    const ChatTemplate chat = find_chat_template(dataset.chat_template, tokenizer.file(), "dataset.chat_template");
    if (thinking_support(chat) == ThinkingSupport::kOffByDefault) {
      return kThinkingOff;
    }
    // Where the template has no switch, only this tells a grammar that the model has learned to reason.
    const bool may_learn = dataset.thinking == "auto" && dataset.format != "prompt" && !harmony::is_template(chat.source());
    return may_learn && learns_to_reason(dataset, tokenizer) ? kThinkingOn : mode;
  }
  if (mode != kThinkingVerbatim) {
    return mode;
  }
  if (dataset.format == "prompt") {
    return kThinkingOfTemplate;  // these got the whole generation prompt
  }
  return has_reasoning_traces(dataset, tokenizer, mode) ? kThinkingVerbatimWithReasoning : mode;
}

void infer_prompt_settings(const DatasetConfig& trained, Pretrained& source) {
  const bool is_known = !source.thinking.empty() && source.thinking != kThinkingVerbatim;
  if (is_known || !has_thinking_template(source.tokenizer)) {
    return;
  }
  if (!was_trained_on_chats(trained)) {
    source.thinking.clear();
    return;
  }
  DatasetConfig dataset = trained;
  dataset.chat_template.clear();  // the run has a copy
  source.thinking = trained_thinking(dataset, *load_tokenizer(source.tokenizer));
}

void adopt_embedded_prompt_settings(Pretrained& source) {
  if (const auto settings = embedded_prompt_settings(readable_templates(source.tokenizer)["default"])) {
    copy_prompt_settings(*settings, source);
  }
}

DatasetConfig with_recorded_prompt(DatasetConfig dataset, const Pretrained& source) {
  if (dataset.thinking == "auto") {
    dataset.thinking = source.thinking.empty() ? kThinkingOfTemplate : source.thinking;
  }
  if (dataset.thinking == kThinkingVerbatimWithReasoning) {
    dataset.thinking = kThinkingVerbatim;
  }
  if (dataset.system_prompt.empty()) {
    dataset.system_prompt = source.system_prompt;
  }
  if (dataset.tools.empty()) {
    dataset.tools = source.tools;
  }
  if (dataset.chat_template_kwargs.empty() && dataset.chat_template.empty()) {
    dataset.chat_template_kwargs = source.chat_template_kwargs;
  }
  if (dataset.chat_date == DatasetConfig().chat_date && !source.chat_date.empty()) {
    dataset.chat_date = source.chat_date;
  }
  return dataset;
}

void write_chat_templates(const fs::path& folder, const Pretrained& source) {
  const TemplateSources stored = readable_templates(source.tokenizer);
  const TemplateSources sources =
      with_settings_of(source, source.chat_template.empty() ? stored : TemplateSources{{"default", source.chat_template}});
  const auto is_file_name = [](const auto& entry) { return entry.first.find('/') == std::string::npos; };
  if ((sources == stored && sources.size() < 2) || !std::ranges::all_of(sources, is_file_name)) {
    return;  // the copy is right, or all that can be written
  }
  remove_json_templates(folder);
  for (const auto& [name, text] : sources) {
    const fs::path path = name == "default" ? folder / "chat_template.jinja" : folder / kNamedTemplatesFolder / (name + ".jinja");
    fs::create_directories(path.parent_path());
    write_file(path, text);
  }
}

}  // namespace rhea
