#include "rhea/chat/find_template.h"

#include "rhea/chat/answer_end.h"
#include "rhea/chat/known_templates.h"
#include "rhea/chat/normalize/template_dialect.h"
#include "rhea/chat/response_format.h"
#include "rhea/core/error.h"
#include "rhea/core/files.h"
#include "rhea/core/gguf.h"
#include "rhea/core/json_view.h"

#include <fmt/ranges.h>

#include <map>
#include <ranges>

namespace rhea {
namespace {

namespace fs = std::filesystem;

// Where its chat template and special tokens are: a GGUF file has them itself.
fs::path folder_of(const fs::path& tokenizer_path) {
  const fs::path file = find_tokenizer_file(tokenizer_path);
  return is_gguf(file) ? file : file.parent_path();
}

std::string known_names() {
  return fmt::to_string(fmt::join(known_templates() | std::views::transform(&KnownTemplate::name), ", "));
}

// A template that has tools stays as it is, so that a later round can repeat the setting.
ChatTemplate template_with_tools(const fs::path& tokenizer_path) {
  const std::optional<ChatTemplate> own = find_chat_template(folder_of(tokenizer_path));
  if (!own) {
    return with_tools_prologue({"chatml", find_known_template("chatml")->source});
  }
  const ChatInput input{.messages = {},
                        .tools = probe_tools(),
                        .variables = special_token_variables(*load_tokenizer(tokenizer_path), tokenizer_path)};
  const bool has_tools = own->tool_use() != nullptr || TemplateDialect(*own, input).renders_tool_calls() ||
                         !ResponseFormat::of(*own, input).problem.empty();
  return has_tools ? *own : with_tools_prologue(*own);
}

}  // namespace

ChatTemplate find_chat_template(const std::string& asked, const fs::path& tokenizer_path, std::string_view key) {
  constexpr std::uint64_t kMostBytes = std::uint64_t{64} << 20;
  if (!asked.empty() && fs::is_regular_file(asked)) {
    return {asked, read_file(asked, kMostBytes)};
  }
  if (fs::path(asked).extension() == ".jinja") {
    fail_usage("{} = \"{}\": no such file", key, asked);
  }
  try {
    return load_chat_template(folder_of(tokenizer_path), asked);
  } catch (const InputError& error) {
    if (asked == kToolsTemplate) {
      return template_with_tools(tokenizer_path);
    }
    if (const KnownTemplate* known = find_known_template(asked)) {
      return {asked, known->source};
    }
    if (key.empty()) {
      throw;  // the command has no setting to advise
    }
    if (asked.empty()) {
      fail_usage("{}. Name a template with {}=FILE.jinja, or one of {}{}", error.what(), key, known_names(),
                 advise_template(*load_tokenizer(tokenizer_path), tokenizer_path, key));
    }
    fail_usage(
        "{} = \"{}\": no such file, and the tokenizer has no template of that name ({}). Give the path of a .jinja file, or the "
        "name of one of the tokenizer's templates or of these: {}, {}",
        key, asked, error.what(), known_names(), kToolsTemplate);
  }
}

std::string advise_template(const Tokenizer& tokenizer, const fs::path& tokenizer_path, std::string_view key) {
  const auto variables = special_token_variables(tokenizer, tokenizer_path);
  for (const KnownTemplate& each : known_templates()) {
    const ChatTemplate chat(std::string(each.name), each.source);
    if (find_answer_end(chat, tokenizer, variables).token) {
      return fmt::format(". For this model, {}={} fits", key, each.name);
    }
  }
  return {};
}

TemplateVariables special_token_variables(const Tokenizer& tokenizer, const fs::path& tokenizer_path) {
  std::map<std::string, jinja::Value> variables;  // in order: a data set's cache depends on them
  if (const auto bos = tokenizer.bos_id()) {
    variables["bos_token"] = tokenizer.token(*bos);
  }
  if (const auto eos = tokenizer.eos_id()) {
    variables["eos_token"] = tokenizer.token(*eos);
  }
  const fs::path path = folder_of(tokenizer_path) / "tokenizer_config.json";
  if (!fs::exists(path)) {
    return {variables.begin(), variables.end()};
  }
  const JsonFile file(path);  // may leave them out, as GPT-2's does, or say that there is none (null)
  for (const std::string_view name : file.top().names()) {
    if (!name.ends_with("_token")) {
      continue;
    }
    if (!file.top().has(name)) {
      variables.erase(std::string(name));
      continue;
    }
    const JsonView value = file.top()[name];       // a string, or an object with the string in it
    if (value.is_object() || value.is_string()) {  // add_bos_token and the like are flags
      variables[std::string(name)] = value.is_object() ? value["content"].string() : value.string();
    }
  }
  return {variables.begin(), variables.end()};
}

}  // namespace rhea
