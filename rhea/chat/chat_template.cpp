#include "rhea/chat/chat_template.h"

#include "rhea/chat/jinja/parser.h"
#include "rhea/chat/normalize/message_fields.h"
#include "rhea/chat/prompt_settings.h"
#include "rhea/core/error.h"
#include "rhea/core/files.h"
#include "rhea/core/gguf.h"
#include "rhea/core/json_view.h"
#include "rhea/core/log.h"
#include "rhea/core/pictures/picture.h"
#include "rhea/core/random.h"
#include "rhea/tokenizers/gguf/gguf_tokenizer.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <ranges>

namespace rhea {
namespace {

namespace fs = std::filesystem;
using jinja::Value;

constexpr std::uint64_t kMaxFileBytes = std::uint64_t{64} << 20;

// Returns the message without keys that have no value, and with its reasoning under the names that templates read.
Value prepared(const Value& message) {
  const auto is_empty = [](const auto& item) { return item.second.is_none(); };
  const Value reasoning = first_field(message, {"reasoning_content", "thinking", "reasoning"});
  if (message.dictionary() == nullptr || (reasoning.is_none() && std::ranges::none_of(message.dictionary()->items, is_empty))) {
    return message;
  }
  std::vector<std::pair<std::string, Value>> items = message.dictionary()->items;
  if (get_field(message, "thinking").is_none()) {
    items.emplace(items.begin(), "thinking", reasoning);
  }
  items.emplace_back("reasoning_content", reasoning);
  items.emplace_back("reasoning", reasoning);
  std::erase_if(items, is_empty);
  return Value::dictionary(std::move(items));
}

// The template of a vision-language model expects a part {"type": "image"} before the tag of each picture.
Value with_picture_parts(const Value& message, bool needs_parts) {
  const bool is_string = get_field(message, "content").is_string();
  const std::string text = is_string || has_text_parts(message) ? content_text(message) : "";
  if (!has_picture(text) && !(is_string && needs_parts)) {
    return message;
  }
  std::vector<Value> parts;
  const auto add_text = [&parts](std::string_view part) { parts.push_back(make_text_part(part)); };
  split_at_pictures(text, add_text, [&](const Picture& picture) {
    parts.push_back(Value::dictionary({{"type", "image"}}));
    add_text(picture.tag());
  });
  return with_field(message, "content", Value::list(parts.empty() ? std::vector{make_text_part("")} : parts));
}

// The templates that one file, or one folder of .jinja files, holds.
struct StoredTemplates {
  std::string place;
  std::map<std::string, std::string> sources = {};  // by name
  bool has_names = false;
};

// "chat_template" of a JSON file: a text, or a list of {"name": ..., "template": ...}.
StoredTemplates read_from_json(const std::string& place, const JsonView& top) {
  StoredTemplates stored{.place = place};
  stored.has_names = top.has("chat_template") && !top["chat_template"].is_string();
  if (stored.has_names) {
    for (const JsonView& each : top["chat_template"].items()) {
      stored.sources.emplace(each["name"].string(), each["template"].string());
    }
  } else if (const std::string_view source = top.string("chat_template", ""); !source.empty()) {
    stored.sources["default"] = source;
  }
  return stored;
}

StoredTemplates read_jinja_files(const fs::path& folder) {
  const fs::path plain = folder / "chat_template.jinja";
  StoredTemplates stored{.place = plain.string()};
  if (fs::exists(plain)) {
    stored.sources["default"] = read_file(plain, kMaxFileBytes);
  }
  const fs::path named = folder / kNamedTemplatesFolder;
  for (const std::string& name : fs::is_directory(named) ? names_in(named) : std::vector<std::string>()) {
    if (name.ends_with(".jinja")) {
      stored.sources[fs::path(name).stem().string()] = read_file(named / name, kMaxFileBytes);
      stored.has_names = true;
    }
  }
  return stored;
}

// Returns the first place that has the template `name`, in the order of transformers; else the first that has any.
StoredTemplates find_stored_templates(const fs::path& folder, const std::string& name) {
  if (is_gguf(folder)) {
    const std::string place = folder.string();
    std::string config = tokenizer_config_json_of(GgufFile(folder));
    JsonParser parser;
    return read_from_json(place, parser.parse(place, config));
  }
  StoredTemplates best = read_jinja_files(folder);
  for (const char* file : {"chat_template.json", "tokenizer_config.json"}) {
    const fs::path path = folder / file;
    if (best.sources.contains(name) || !fs::exists(path)) {
      continue;
    }
    StoredTemplates stored = read_from_json(path.string(), JsonFile(path).top());
    if (stored.sources.contains(name) || (best.sources.empty() && !best.has_names)) {
      stored.sources.merge(best.sources);
      best = std::move(stored);
    }
  }
  return best;
}

ChatTemplate parse_stored(const StoredTemplates& stored, const std::string& name) {
  const std::string label = name == "default" ? stored.place : fmt::format("{} ({})", stored.place, name);
  return {label, without_prompt_settings(stored.sources.at(name))};
}

}  // namespace

ChatInput ChatInput::with_messages(std::vector<Value> others) const {
  ChatInput input = *this;
  input.messages = Value::list(std::move(others));
  return input;
}

ChatInput ChatInput::with_first_messages(std::size_t count) const {
  std::vector<Value> first = jinja::iterate(messages);
  first.resize(count);
  return with_messages(std::move(first));
}

std::string_view ChatInput::text_variable(std::string_view name) const {
  const auto found = std::ranges::find(variables, name, &TemplateVariables::value_type::first);
  return found != variables.end() && found->second.is_string() ? *found->second.string() : std::string_view();
}

ChatTemplate::ChatTemplate(std::string name, std::string_view source)
    : name_(std::move(name)),
      source_(source),
      hash_(hash_name(source)),
      knows_pictures_(mentions("'image'") || mentions("\"image\"")),
      takes_only_parts_(mentions("message['content'][0]['") && !mentions(" is string")),
      tree_(std::make_shared<const jinja::SyntaxTree>(jinja::parse(name_, source))) {}

bool ChatTemplate::marks_generation() const {
  return tree_->has_generation;
}

RenderedChat ChatTemplate::render(const ChatInput& input) const {
  std::vector<Value> messages = jinja::iterate(input.messages);
  for (Value& message : messages) {
    message = knows_pictures_ ? with_picture_parts(prepared(message), takes_only_parts_) : prepared(message);
  }
  jinja::NamedValues named = {{"messages", Value::list(std::move(messages))},
                              {"tools", input.tools},
                              {"documents", input.documents},
                              {"add_generation_prompt", input.add_generation_prompt}};
  jinja::Run run(input.now);
  execute(run, std::move(named), input.variables);
  return {run.take_text(), run.take_generated()};
}

std::optional<std::string> ChatTemplate::try_render(const ChatInput& input, std::vector<Value> messages, bool asks) const {
  ChatInput tried = input.with_messages(std::move(messages));
  tried.add_generation_prompt = asks;
  try {
    return render(tried).text;
  } catch (const Error&) {
    return std::nullopt;
  }
}

std::string ChatTemplate::render_prompt(const TemplateVariables& variables) const {
  jinja::Run run({}, /*prints_undefined=*/false);
  execute(run, {}, variables);
  return run.take_text();
}

void ChatTemplate::execute(jinja::Run& run, jinja::NamedValues named, const TemplateVariables& variables) const {
  for (const auto& [name, value] : variables) {
    named[name] = value;
  }
  jinja::Scope scope{run, nullptr, std::move(named)};
  try {
    jinja::execute(tree_->statements, scope);
  } catch (const jinja::Problem& problem) {
    fail("{}:{}: {}", name_, run.line(), problem.what());
  }
}

std::map<std::string, std::string> read_chat_templates(const fs::path& folder) {
  return find_stored_templates(folder, "default").sources;
}

std::optional<ChatTemplate> find_chat_template(const fs::path& folder, std::string_view variant) {
  const std::string name(variant.empty() ? "default" : variant);
  const StoredTemplates stored = find_stored_templates(folder, name);
  if (stored.sources.empty() && !stored.has_names) {
    return std::nullopt;
  }
  if (!stored.sources.contains(name)) {
    const std::string names =
        stored.sources.empty() ? "none" : fmt::format("{:?}", fmt::join(std::views::keys(stored.sources), ", "));
    fail("{}: there is no template {:?}{}", stored.place, name,
         stored.has_names ? "; there are " + names : ", only one without a name");
  }
  ChatTemplate chat = parse_stored(stored, name);
  if (variant.empty() && stored.sources.contains("tool_use")) {
    try {
      chat.set_tool_use(parse_stored(stored, "tool_use"));
    } catch (const Error& error) {  // chats without tools still work
      log_warning("{}. Chats with tools get the default template instead", error.what());
    }
  }
  return chat;
}

ChatTemplate load_chat_template(const fs::path& folder, std::string_view variant) {
  std::optional<ChatTemplate> found = find_chat_template(folder, variant);
  if (!found) {
    fail("{}: no chat template{}", folder.string(),
         is_gguf(folder)
             ? " in this file"
             : " in this folder (looked for chat_template.jinja, and for \"chat_template\" in tokenizer_config.json)");
  }
  return std::move(*found);
}

}  // namespace rhea
