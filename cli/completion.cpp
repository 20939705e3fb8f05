// completion: a script for the shell, which asks `rhea completion --words` at each Tab, so that it never goes out of date.
#include "cli/command_table.h"
#include "cli/operands.h"
#include "cli/recipes.h"
#include "rhea/config/help/help.h"
#include "rhea/config/shipped_files.h"
#include "rhea/core/error.h"
#include "rhea/core/files.h"

#include <algorithm>
#include <iterator>
#include <set>

namespace rhea::cli {
namespace {

constexpr std::string_view kCompletionUsage =
    "usage: rhea completion bash|zsh\n\n"
    "Prints a script that lets Tab complete commands, options, configs, keys and their values. To use it, put\n"
    "eval \"$(rhea completion bash)\" into ~/.bashrc, or the same with zsh into ~/.zshrc.\n\n"
    "  rhea completion bash > ~/.local/share/bash-completion/completions/rhea\n";

// Bash splits words at "=" and ":", so the script splits the line itself, and offers only what follows the last of those.
constexpr std::string_view kBashScript = R"sh(_rhea() {
  local line=${COMP_LINE:0:COMP_POINT} words word
  read -ra words <<<"$line"
  [[ $line == *[[:space:]] ]] && words+=("")
  local current=${words[${#words[@]} - 1]}
  local done=${current%"$2"}
  COMPREPLY=()
  while IFS= read -r word; do
    COMPREPLY+=("${word#"$done"}")
  done < <("${1/#\~/$HOME}" completion --words "${words[@]:1}" 2>/dev/null)
  if [[ ${#COMPREPLY[@]} == 1 && ${COMPREPLY[0]} == *[.=] ]]; then
    compopt -o nospace
  fi
}
complete -o default -F _rhea rhea
)sh";

constexpr std::string_view kZshScript = R"sh(#compdef rhea
_rhea() {
  local -a found
  found=(${(f)"$(${~words[1]} completion --words "${(@)words[2,CURRENT-1]}" "$PREFIX" 2>/dev/null)"})
  if (( $#found )); then
    compadd -S '' -- ${(M)found:#*[.=]}
    compadd -- ${found:#*[.=]}
  else
    compset -P 1 '*='
    _files
  fi
}
if [[ $funcstack[1] == _rhea ]]; then
  _rhea "$@"
else
  (( $+functions[compdef] )) || { autoload -Uz compinit && compinit }
  compdef _rhea rhea
fi
)sh";

Arguments config_names() {
  Arguments names;
  for (const auto& [name, path] : all_configs()) {
    names.push_back(name);
  }
  return names;
}

Arguments recipe_names(bool only_training) {
  Arguments names;
  for (const Recipe& recipe : builtin_recipes()) {
    if (recipe.trains || !only_training) {
      names.push_back(recipe.program.name);
    }
  }
  return names;
}

// Returns the recipe that the line names, or that of its config or run.
const Recipe* recipe_to_complete(const Arguments& before) {
  if (std::ranges::count(options_of(before[0]), "--config", &CommandOption::name) == 0) {
    return nullptr;
  }
  for (const std::string& word : before) {
    if (const Recipe* recipe = find_recipe(word)) {
      return recipe;
    }
    if (const std::string config = before[0] == "resume" ? word + "/config.toml" : word; names_config(config)) {
      return find_recipe(recipe_of_config(find_config(config)));
    }
  }
  return nullptr;
}

// Completes up to the next "." or "=": first the section, then the key, then its value.
void add_key_completions(const Key& key, std::string_view word, Arguments& found) {
  const std::string name = key.full_name() + "=";
  if (word.find('.') == std::string_view::npos) {
    found.push_back(key.section + ".");
  } else if (!word.starts_with(name)) {
    found.push_back(name);
  } else {
    for (const std::string& value : std::holds_alternative<bool*>(key.field) ? Arguments{"true", "false"} : key.limits.choices) {
      found.push_back(name + value);
    }
  }
}

Arguments setting_completions(const Recipe& recipe, std::string_view word) {
  Arguments found;
  const auto keys = recipe.new_keys();
  const KeyTable applicable = applicable_keys(*keys);
  for (const Key& key : applicable.keys()) {
    add_key_completions(key, word, found);
  }
  return found;
}

// Returns the names that the first operand of a command may have.
Arguments first_operands(const Arguments& before) {
  if (before == Arguments{"completion"}) {
    return {"bash", "zsh"};
  }
  if (before == Arguments{"data"}) {
    return {"inspect"};
  }
  if (before == Arguments{"run"}) {
    return recipe_names(false);
  }
  if (before == Arguments{"cat"}) {
    return config_names();
  }
  if (before != Arguments{"cp"} && before != Arguments{"validate"} && before != Arguments{"data", "inspect"}) {
    return {};
  }
  Arguments names = config_names();
  const Arguments recipes = recipe_names(before[0] != "cp");
  names.insert(names.end(), recipes.begin(), recipes.end());
  return names;
}

// Whether a file or folder begins with the word. The shell then completes paths, since MODEL and DATA come before the settings.
bool begins_path(const std::string& word) {
  const auto begins_so = [&word](const std::string& name) { return name.starts_with(word); };
  return word.find_first_of(".=") == std::string::npos && std::ranges::any_of(names_in("."), begins_so);
}

Arguments completions(const Arguments& before, const std::string& word) {
  if (before.empty() || before == Arguments{"help"}) {
    return command_names();
  }
  if (before.back() == "--config") {
    return config_names();
  }
  const std::vector<CommandOption> options = options_of(before[0]);
  if (word.starts_with('-')) {
    Arguments names = {"--help"};
    std::ranges::transform(options, std::back_inserter(names), &CommandOption::name);
    return names;
  }
  if (const auto option = std::ranges::find(options, before.back(), &CommandOption::name);
      option != options.end() && option->takes_value) {
    return {};
  }
  const Recipe* recipe = recipe_to_complete(before);
  if (recipe == nullptr) {
    return first_operands(before);
  }
  const bool has_operands = before.back().find('=') != std::string::npos || names_data(before.back());
  return !has_operands && begins_path(word) ? Arguments() : setting_completions(*recipe, word);
}

// The last word is the one to complete. Without any output, the shell completes a path.
int print_completions(Arguments words) {
  const std::string word = words.empty() ? "" : words.back();
  words.resize(std::max<std::size_t>(words.size(), 1) - 1);
  const Arguments found = completions(words, word);
  for (const std::string& each : std::set<std::string>(found.begin(), found.end())) {
    if (each.starts_with(word)) {
      print(each + "\n");
    }
  }
  return kExitDone;
}

int completion(Arguments& arguments) {
  if (!arguments.empty() && arguments[0] == "--words") {
    return print_completions(Arguments(arguments.begin() + 1, arguments.end()));
  }
  if (arguments.empty() || asks_for_help(arguments)) {
    print(kCompletionUsage);
    return arguments.empty() ? kExitUsage : kExitDone;
  }
  require_count(arguments, 1, kCompletionUsage);
  if (arguments[0] != "bash" && arguments[0] != "zsh") {
    fail_usage("there is no completion for {}, only for bash and zsh", arguments[0]);
  }
  return print(arguments[0] == "bash" ? kBashScript : kZshScript);
}

}  // namespace

// It answers --help itself, which may also be a word to complete.
constexpr Command kCompletion = {"completion", "print a script for Tab completion in bash or zsh", "", completion};

}  // namespace rhea::cli
