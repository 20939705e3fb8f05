// The tokenizer that `rhea finetune` would use, for commands that do not need the model's weights.
#pragma once

#include <rhea/config/finetune_config.h>
#include <rhea/hub/hub.h>
#include <rhea/hub/model_files.h>
#include <rhea/hub/snapshot.h>
#include <rhea/pretrained/pretrained.h>
#include <rhea/train/build.h>

#include <rhea/hub/ollama_store.h>
#include <algorithm>

namespace rhea::cli {

// Downloads no safetensors. A GGUF file contains its tokenizer and an adapter may use its base's, so these are opened in full.
inline std::filesystem::path find_model_tokenizer(const std::string& model) {
  if (looks_like_hub_name(model) && !is_ollama_name(model) && parse_model_name(model)) {
    const HubSnapshot snapshot(*parse_model_name(model));
    std::vector<RepositoryFile> files = choose_model_files(snapshot.name(), snapshot.files());
    const auto has = [&](std::string_view name) { return std::ranges::find(files, name, &RepositoryFile::path) != files.end(); };
    if (has("config.json") && !has("adapter_config.json")) {
      std::erase_if(files, [](const RepositoryFile& file) { return file.path.ends_with(".safetensors"); });
      snapshot.download(files);
      return snapshot.folder();
    }
  }
  return open_pretrained(model).tokenizer;
}

inline std::unique_ptr<Tokenizer> tokenizer_of_run(const FinetuneConfig& config) {
  return build_tokenizer(config.tokenizer, find_model_tokenizer(config.model.path));
}

inline std::unique_ptr<Tokenizer> tokenizer_of_run(const PretrainConfig& config) {
  return build_tokenizer(config);
}

}  // namespace rhea::cli
