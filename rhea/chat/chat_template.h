// A conversation as the text that a model was trained on, by the Jinja template that is published with it.
//
// The text is that of transformers' apply_chat_template, character by character. The interpreter (jinja/) knows what public
// chat templates use; anything else is refused with the name of the template and the line.
//
//   const ChatTemplate chat = load_chat_template("assets/llama3");
//   const RenderedChat rendered = chat.render({.messages = jinja::Value::list({...})});
//
// A ChatTemplate never changes: any thread may call its members, and copies share the parsed template.
#pragma once

#include "rhea/chat/jinja/value.h"
#include "rhea/tokenizers/text_span.h"

#include <cstdint>
#include <ctime>
#include <filesystem>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace rhea {

namespace jinja {
struct SyntaxTree;
class Run;
}  // namespace jinja

using TemplateVariables = std::vector<std::pair<std::string, jinja::Value>>;

// Variables of the template. A message is a dictionary with "role", "content" and what else the template reads; the keys of
// messages whose value is None are left out, and a message's reasoning goes by all its names, as transformers has it.
struct ChatInput {
  jinja::Value messages;
  jinja::Value tools = {};      // a list of JSON schemas, or None
  jinja::Value documents = {};  // or None
  bool add_generation_prompt = false;
  TemplateVariables variables = {};  // bos_token and the like, options of the template
  std::tm now = {};                  // of strftime_now

  [[nodiscard]] ChatInput with_messages(std::vector<jinja::Value> others) const;
  [[nodiscard]] ChatInput with_first_messages(std::size_t count) const;
  [[nodiscard]] std::string_view text_variable(std::string_view name) const;  // empty if there is none
};

struct RenderedChat {
  std::string text;
  std::vector<TextSpan> generated;  // what stands in {% generation %}: the words of the assistant
};

class ChatTemplate {
 public:
  // `name` is what messages call it. Throws Error "name:line: what" for what is wrong or not supported.
  ChatTemplate(std::string name, std::string_view source);

  // Throws Error "name:line: what" for raise_exception(), for what Python would refuse, and for what is not supported.
  RenderedChat render(const ChatInput& input) const;
  // Renders these messages in place of the input's. Returns nothing if the template rejects them.
  std::optional<std::string> try_render(const ChatInput& input, std::vector<jinja::Value> messages, bool asks = false) const;

  // A prompt made of these variables alone. Printing one that is missing is an error; asking whether it is there is not.
  std::string render_prompt(const TemplateVariables& variables) const;

  const std::string& name() const { return name_; }
  const std::string& source() const { return source_; }
  std::uint64_t hash() const { return hash_; }  // of the source

  // Whether it marks what the assistant says with {% generation %}.
  bool marks_generation() const;
  // Tells whether it indexes the content even if that is a string, as SmolVLM's and LLaVA-NeXT's do.
  bool takes_only_parts() const { return takes_only_parts_; }
  bool mentions(std::string_view text) const { return source_.find(text) != std::string::npos; }

  // The model's template named "tool_use", which transformers takes for chats with tools; null if there is none.
  const ChatTemplate* tool_use() const { return tool_use_.get(); }
  void set_tool_use(ChatTemplate tool_use) { tool_use_ = std::make_shared<const ChatTemplate>(std::move(tool_use)); }

 private:
  void execute(jinja::Run& run, jinja::NamedValues named, const TemplateVariables& variables) const;

  std::string name_, source_;
  std::uint64_t hash_;
  bool knows_pictures_, takes_only_parts_;
  std::shared_ptr<const jinja::SyntaxTree> tree_;
  std::shared_ptr<const ChatTemplate> tool_use_;
};

// The template of a GGUF file, or of a model's folder: chat_template.jinja and additional_chat_templates/NAME.jinja, else those
// of chat_template.json or tokenizer_config.json. Of several named ones it is `variant`; if that is empty, "default" with its
// tool_use(). The prompt settings that an export wrote into it are left out (prompt_settings.h). Throws Error if there is none.
ChatTemplate load_chat_template(const std::filesystem::path& folder, std::string_view variant = {});
// The same, but nothing if there is no template at all.
std::optional<ChatTemplate> find_chat_template(const std::filesystem::path& folder, std::string_view variant = {});

inline constexpr const char* kNamedTemplatesFolder = "additional_chat_templates";

// Returns the sources of all templates there, as they are stored, by name. One without a name is "default".
std::map<std::string, std::string> read_chat_templates(const std::filesystem::path& folder);

}  // namespace rhea
