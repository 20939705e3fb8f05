#include "cli/operands.h"

#include "cli/recipes.h"
#include "rhea/config/shipped_files.h"
#include "rhea/core/error.h"
#include "rhea/core/files.h"
#include "rhea/core/model_address.h"
#include "rhea/data/files/data_formats.h"
#include "rhea/hub/hub.h"
#include "rhea/hub/hub_name.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <filesystem>

namespace rhea::cli {
namespace {

bool is_part_of_model(const std::string& name) {
  return name == "config.toml" || name == "index.json" || name.ends_with("config.json") || name.ends_with(".gguf") ||
         name.ends_with(".safetensors");
}

// The splits of a dataset may be subfolders, but so are the steps of a checkpoint folder.
bool has_data_subfolders(const std::filesystem::path& folder, std::vector<std::string> names) {
  std::error_code ignored;
  std::erase_if(names, [&](const std::string& name) {
    return name.starts_with('.') || !std::filesystem::is_directory(folder / name, ignored);
  });
  const auto holds_model = [&](const std::string& name) {
    return std::ranges::any_of(names_in(folder / name), is_part_of_model);
  };
  return !names.empty() && std::ranges::none_of(names, holds_model);
}

bool is_data_folder(const std::string& folder) {
  const std::vector<std::string> names = names_in(folder);
  const auto is_data = [](const std::string& name) { return has_data_format(name); };
  const bool is_earlier_result = std::ranges::count(names, "result.json") > 0 && std::ranges::count(names, "model") > 0;
  return std::ranges::none_of(names, is_part_of_model) && !is_earlier_result &&
         (std::ranges::any_of(names, is_data) || has_data_subfolders(folder, names));
}

// Returns the place of the first argument from `place` on that does not belong to --config or --verbose.
std::size_t skip_options(const Arguments& arguments, std::size_t place) {
  while (place < arguments.size()) {
    if (arguments[place] == "--config") {
      place += 2;
    } else if (arguments[place] == "--verbose" || arguments[place].starts_with("--config=")) {
      ++place;
    } else {
      break;
    }
  }
  return place;
}

void name_operands_with(const KeyTable& keys, Arguments& arguments) {
  const auto can_set = [&](std::size_t place, std::string_view key) {
    return place < arguments.size() && is_operand(arguments[place], keys) && !names_config(arguments[place]) &&
           !sets_key(arguments, key);
  };
  const std::size_t model = skip_options(arguments, 0);
  if (!can_set(model, "model.path") || names_data(arguments[model])) {
    return;
  }
  arguments[model].insert(0, "model.path=");
  if (const std::size_t data = skip_options(arguments, model + 1); can_set(data, "dataset.path")) {
    arguments[data] = data_setting({arguments[data]});
  }
}

bool lacks_hub_prefix(const std::string& path) {
  std::error_code ignored;
  const std::size_t slash = path.find('/');
  return slash != std::string::npos && slash == path.rfind('/') && parse_model_name(path) && !has_data_format(path) &&
         !std::filesystem::exists(path.substr(0, slash), ignored);
}

}  // namespace

bool names_data(const std::string& word) {
  if (std::error_code ignored; std::filesystem::is_directory(word, ignored)) {
    return is_data_folder(word);
  }
  const std::size_t comma = word.find(',');
  if (comma != std::string::npos && names_data(word.substr(0, comma)) && names_data(word.substr(comma + 1))) {
    return true;
  }
  return is_hub_dataset(word) || (has_data_format(word) && !is_part_of_model(word) && !is_model_address(word));
}

bool is_operand(const std::string& word, const KeyTable& keys) {
  if (word.empty() || word.starts_with('-')) {
    return false;
  }
  if (std::error_code ignored; std::filesystem::exists(word, ignored) || is_hub_dataset(word) || is_model_address(word)) {
    return true;
  }
  const bool is_in_section =
      keys.has_section(word.substr(0, word.find('.'))) && !has_data_format(word) && !is_part_of_model(word);
  return word.find('=') == std::string::npos && !is_in_section && keys.keys_named(word).empty();
}

bool sets_key(const Arguments& arguments, std::string_view key) {
  return std::ranges::any_of(arguments, [key](std::string_view argument) {
    argument.remove_prefix(argument.starts_with("--") ? 2 : 0);
    return argument.substr(0, argument.find_first_of(" =")) == key;
  });
}

void reject_bare_hub_datasets(const Arguments& arguments) {
  for (const std::string& argument : arguments) {
    const std::string path = argument.substr(argument.find('=') + 1);
    if ((sets_key({argument}, "dataset.path") || sets_key({argument}, "validation.path")) && lacks_hub_prefix(path)) {
      fail_usage("{0}: no such file or folder{1}. A dataset on the hub is written hf://datasets/{0}", path, looked_for(path));
    }
  }
}

std::string list_setting(std::string_view key, const Arguments& items) {
  std::string list;
  for (const std::string& item : items) {
    list += fmt::format("{0}{1}{2}{1}", list.empty() ? "" : ",", item.find('"') == std::string::npos ? '"' : '\'', item);
  }
  return fmt::format("{}={}", key, list);
}

std::string data_setting(const Arguments& paths) {
  // What names no file is read as the key's value would be, so it may be a list.
  const auto is_plain = [](const std::string& path) {
    std::error_code ignored;
    const char* special = std::filesystem::exists(path, ignored) ? ",[\"'" : "[\"'";
    return path.find_first_of(special) == std::string::npos;
  };
  if (std::ranges::all_of(paths, is_plain)) {
    return fmt::format("dataset.path={}", fmt::join(paths, ","));
  }
  return list_setting("dataset.path", paths);
}

void name_model_and_data(std::string_view recipe, Arguments& arguments) {
  if (const auto keys = find_recipe(recipe)->new_keys(); keys->has_key("model.path")) {
    name_operands_with(*keys, arguments);
  }
}

void name_training_operands(Arguments& arguments) {
  const std::string first = arguments.front();
  if (const Recipe* recipe = find_recipe(first); recipe != nullptr && !names_config(first)) {  // a user's config may be so named
    if (!recipe->trains) {
      fail_usage("{} is not a training recipe", first);
    }
    arguments.erase(arguments.begin());
    name_model_and_data(first, arguments);
    arguments.insert(arguments.begin(), first);
    return;
  }
  const bool is_setting = first.starts_with("--") || first.find('=') != std::string::npos;
  if (!is_setting || std::filesystem::is_regular_file(first)) {
    arguments.insert(arguments.begin(), "--config");
  }
}

}  // namespace rhea::cli
