#include "rhea/chat/chat_template.h"

#include "rhea/chat/jinja/parser.h"
#include "rhea/chat/normalize/message_fields.h"
#include "rhea/chat/normalize/picture_parts.h"
#include "rhea/chat/prompt_settings.h"
#include "rhea/core/error.h"
#include "rhea/core/files.h"
#include "rhea/core/gguf.h"
#include "rhea/core/json_view.h"
#include "rhea/core/log.h"
#include "rhea/core/random.h"
#include "rhea/tokenizers/gguf/gguf_tokenizer.h"

#include <algorithm>

namespace rhea {
namespace {

namespace fs = std::filesystem;
using jinja::Value;

constexpr std::uint64_t kMaxFileBytes = std::uint64_t{64} << 20;

bool is_prepared(const Value& message) {
  const auto is_kept = [](const auto& item) {
    return !item.second.is_none() && std::ranges::count(kReasoningKeys, item.first) == 0;
  };
  return message.dictionary() == nullptr || std::ranges::all_of(message.dictionary()->items, is_kept);
}

// The message without keys that have no value, and with its reasoning under the names that templates read.
Value prepared(const Value& message) {
  const jinja::Dictionary* dictionary = message.dictionary();
  if (is_prepared(message)) {
    return message;
  }
  std::vector<std::pair<std::string, Value>> items;
  for (const auto& [key, value] : dictionary->items) {
    if (!value.is_none()) {
      items.emplace_back(key, value);
    }
  }
  for (const std::string_view name : kReasoningKeys) {  // the first one found counts
    const Value* reasoning = dictionary->find(name);
    if (reasoning != nullptr && !reasoning->is_none()) {
      const Value* thinking = dictionary->find("thinking");
      if (thinking == nullptr || thinking->is_none()) {
        items.emplace(items.begin(), "thinking", *reasoning);
      }
      items.emplace_back("reasoning_content", *reasoning);
      items.emplace_back("reasoning", *reasoning);
      break;
    }
  }
  return Value::dictionary(std::move(items));
}

Value prepared_messages(const Value& messages) {
  if (messages.kind() == "list" && std::ranges::all_of(messages.sequence()->items, is_prepared)) {
    return messages;
  }
  std::vector<Value> list;
  for (const Value& message : jinja::iterate(messages)) {
    list.push_back(prepared(message));
  }
  return Value::list(std::move(list));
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
  if (!top.has("chat_template")) {
    return stored;
  }
  const JsonView found = top["chat_template"];
  if (found.is_string()) {
    if (!found.string().empty()) {
      stored.sources["default"] = found.string();
    }
    return stored;
  }
  stored.has_names = true;
  for (const JsonView& each : found.items()) {
    stored.sources.emplace(each["name"].string(), each["template"].string());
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

[[noreturn]] void fail_for_missing_name(const StoredTemplates& stored, const std::string& name) {
  if (!stored.has_names) {
    fail("{}: there is no template {:?}, only one without a name", stored.place, name);
  }
  std::string names;
  for (const auto& [each, source] : stored.sources) {
    names += fmt::format("{}{:?}", names.empty() ? "" : ", ", each);
  }
  fail("{}: there is no template {:?}; there are {}", stored.place, name, names.empty() ? "none" : names);
}

ChatTemplate parse_stored(const StoredTemplates& stored, const std::string& name) {
  const std::string label = name == "default" ? stored.place : fmt::format("{} ({})", stored.place, name);
  return {label, without_prompt_settings(stored.sources.at(name))};
}

}  // namespace

ChatTemplate::ChatTemplate(std::string name, std::string_view source)
    : name_(std::move(name)),
      source_(source),
      hash_(hash_name(source)),
      tree_(std::make_unique<const jinja::SyntaxTree>(jinja::parse(name_, source))) {}
ChatTemplate::ChatTemplate(ChatTemplate&&) noexcept = default;
ChatTemplate& ChatTemplate::operator=(ChatTemplate&&) noexcept = default;
ChatTemplate::~ChatTemplate() = default;

bool ChatTemplate::marks_generation() const {
  return tree_->has_generation;
}

void ChatTemplate::set_tool_use(ChatTemplate tool_use) {
  tool_use_ = std::make_unique<const ChatTemplate>(std::move(tool_use));
}

RenderedChat ChatTemplate::render(const ChatInput& input) const {
  jinja::Run run(input.now);
  jinja::NamedValues variables = {{"messages", with_picture_parts(prepared_messages(input.messages), source_)},
                                  {"tools", input.tools},
                                  {"documents", input.documents},
                                  {"add_generation_prompt", input.add_generation_prompt}};
  for (const auto& [name, value] : input.variables) {
    variables[name] = value;
  }
  execute(run, std::move(variables));
  return {run.take_text(), run.take_generated()};
}

std::string ChatTemplate::render_prompt(const std::vector<std::pair<std::string, Value>>& variables) const {
  jinja::Run run({}, /*prints_undefined=*/false);
  jinja::NamedValues named;
  for (const auto& [name, value] : variables) {
    named[name] = value;
  }
  execute(run, std::move(named));
  return run.take_text();
}

void ChatTemplate::execute(jinja::Run& run, jinja::NamedValues variables) const {
  jinja::Scope scope{run, nullptr, std::move(variables)};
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
    fail_for_missing_name(stored, name);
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
