#include "rhea/pretrained/tokenizer_files.h"

#include "rhea/chat/find_template.h"
#include "rhea/checkpoint/write_folder.h"
#include "rhea/core/files.h"
#include "rhea/core/gguf.h"
#include "rhea/core/hash.h"
#include "rhea/core/json_text.h"
#include "rhea/core/stop_signal.h"
#include "rhea/core/storage.h"
#include "rhea/data/cache/cache_folder.h"
#include "rhea/pretrained/vocabulary/edit_json.h"
#include "rhea/tokenizers/convert_tokenizer.h"
#include "rhea/tokenizers/pictures/image_processor.h"
#include "rhea/tokenizers/tokenizer.h"

#include <nlohmann/json.hpp>

#include <algorithm>

namespace rhea {
namespace {

namespace fs = std::filesystem;

// That tells other programs its format.
std::string name_in_run(const fs::path& file) {
  if (file.filename() == "tekken.json" || file.extension() == ".tiktoken") {
    return file.filename().string();
  }
  return file.extension() == ".json" ? "tokenizer.json" : "tokenizer.model";
}

// A checkpoint has no subfolders, so named templates go into tokenizer_config.json, where transformers reads them too.
void add_named_templates(const fs::path& folder, std::map<std::string, std::string>& files) {
  std::string& text = files["tokenizer_config.json"];
  auto config = parse_ordered_json(text.empty() ? "{}" : text);
  config["chat_template"] = nlohmann::ordered_json::array();
  for (const auto& [name, source] : read_chat_templates(folder)) {
    config["chat_template"].push_back({{"name", name}, {"template", source}});
  }
  text = dump_json(config, 2, InvalidUtf8::kReplace) + "\n";
  files.erase("chat_template.jinja");
  files.erase("chat_template.json");
}

std::map<std::string, std::string> files_of_tokenizer(const fs::path& file) {
  std::map<std::string, std::string> files;
  if (const auto converted = convert_tokenizer(file)) {
    files = {{"tokenizer.json", converted->json}, {"tokenizer_config.json", converted->config}};
  } else {
    files[name_in_run(file)] = read_file(file);
  }
  if (is_gguf(file)) {
    return files;
  }
  for (const char* name :
       {"tokenizer_config.json", "chat_template.jinja", "chat_template.json", kImageProcessorName, kProcessorName}) {
    if (fs::exists(file.parent_path() / name)) {
      files.try_emplace(name, read_file(file.parent_path() / name));
    }
  }
  if (fs::is_directory(file.parent_path() / kNamedTemplatesFolder)) {
    add_named_templates(file.parent_path(), files);
  }
  return files;
}

}  // namespace

std::map<std::string, std::string> tokenizer_files(const fs::path& tokenizer, const std::string& chat_template) {
  std::map<std::string, std::string> files = files_of_tokenizer(find_tokenizer_file(tokenizer));
  if (!chat_template.empty()) {  // the one that the model is trained with
    files.erase("chat_template.json");
    files["chat_template.jinja"] = find_chat_template(chat_template, tokenizer, "dataset.chat_template").source();
  }
  return files;
}

std::map<std::string, std::string> with_chat_template(std::map<std::string, std::string> files, const std::string& source) {
  files.erase("chat_template.json");
  files["chat_template.jinja"] = source;
  edit_json(files, "tokenizer_config.json", [](TokenizerJson& config) { config.erase("chat_template"); });
  return files;
}

fs::path store_tokenizer_files(const std::map<std::string, std::string>& files, const fs::path& cache_folder) {
  Xxh64 hash;
  for (const auto& [name, text] : files) {
    hash.update(name.data(), name.size());
    hash.update(text.data(), text.size());
  }
  const fs::path path = fs::absolute(cache_folder) / fmt::format("tokenizer-{:016x}", hash.digest());
  const auto has_files = [&] {
    throw_if_stop_requested();
    return std::ranges::all_of(files, [&path](const auto& file) {
      return path_exists(path / file.first) && read_file(path / file.first) == file.second;
    });
  };
  if (const auto lock = lock_unless_found(path, has_files)) {
    write_folder(path, [&files](const fs::path& folder) {
      for (const auto& [name, text] : files) {
        write_file(folder / name, text);
      }
    });
  }
  return path;
}

}  // namespace rhea
