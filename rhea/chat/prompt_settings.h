// How a fine-tune is prompted, written into its chat template so that Rhea, transformers and llama.cpp render the same text.
//
// The settings become a first line, and sometimes a last statement, around the unchanged template. They are defaults: a chat's
// own system message and the caller's template variables take precedence.
#pragma once

#include "rhea/chat/chat_template.h"

#include <array>
#include <ctime>
#include <filesystem>
#include <optional>
#include <string>
#include <string_view>

namespace rhea {

// Thinking modes, as dataset.thinking and rhea.json spell them.
inline constexpr const char* kThinkingOn = "true";
inline constexpr const char* kThinkingOff = "false";
inline constexpr const char* kThinkingOfTemplate = "template";
// Chats were trained on as the template renders finished ones, which need not begin with its generation prompt.
inline constexpr const char* kThinkingVerbatim = "verbatim";
inline constexpr const char* kThinkingVerbatimWithReasoning = "verbatim_with_reasoning";  // in rhea.json only

class JsonView;

// An empty member leaves the matter to the template.
struct PromptSettings {
  std::string system_prompt = {};
  std::string chat_date = {};  // YYYY-MM-DD
  std::string thinking = {};
  std::string chat_template_kwargs = {};  // a JSON object
  std::string tools = {};                 // a JSON array; an empty list of the caller's switches them off
};

// llama.cpp sets enable_thinking and date_string in every request, so a template for it ignores them where they would change the
// trained prompt. There, the variable force_thinking switches thinking on.
enum class TemplateEngine { kJinja, kLlamaCpp };

// Returns `chat` and its tool_use() with the settings applied; the source is unchanged if they have no effect. The tokenizer is
// loaded only for some verbatim prompts. Throws Error for a malformed date or JSON.
ChatTemplate with_prompt_settings(const ChatTemplate& chat, const PromptSettings& settings,
                                  const std::filesystem::path& tokenizer_path, TemplateEngine engine = TemplateEngine::kJinja);

// Undo with_prompt_settings(): the settings in a source, and the source without them.
std::optional<PromptSettings> embedded_prompt_settings(std::string_view source);
std::string without_prompt_settings(std::string source);

// Parses a JSON object, or nothing, as template variables. Throws UsageError naming `key` for other text, and for a variable that
// Rhea sets itself or that `chat` never reads.
TemplateVariables read_template_kwargs(std::string json, std::string_view key, const ChatTemplate& chat);

// Returns the template variables of a record or a request, from these members. Throws Error for a value of the wrong type.
inline constexpr std::array<std::string_view, 2> kTemplateFields = {"reasoning_effort", "chat_template_kwargs"};
TemplateVariables template_variables_of(const JsonView& record);
inline bool is_template_field(std::string_view name) {
  return name == kTemplateFields[0] || name == kTemplateFields[1];
}

// Parses a JSON array of tools; None for nothing and for an empty array. Throws UsageError naming `key` for other text.
jinja::Value read_default_tools(std::string json, std::string_view key);

// Throws UsageError unless the text is a date like 2024-07-26.
std::tm parse_chat_date(const std::string& text);

}  // namespace rhea
