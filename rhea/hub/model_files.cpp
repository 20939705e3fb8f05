#include "rhea/hub/model_files.h"

#include "rhea/core/error.h"
#include "rhea/core/gguf.h"
#include "rhea/core/lower_case.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <cctype>
#include <string_view>

namespace rhea {
namespace {

using Files = std::vector<RepositoryFile>;

constexpr const char* kUsualQuantisation = "Q4_K_M";  // also of llama.cpp and Ollama

template <class Condition>
Files select(const Files& files, const Condition& condition) {
  Files selected;
  std::copy_if(files.begin(), files.end(), std::back_inserter(selected), condition);
  return selected;
}

// Beside the weights, in the top folder.
bool is_description(const RepositoryFile& file) {
  constexpr auto kBeginnings = std::to_array<std::string_view>(
      {"config.json", "generation_config.json", "tokenizer", "special_tokens_map.json", "added_tokens.json", "vocab",
       "merges.txt", "tekken.json", "spiece.model", "chat_template", "adapter_config.json", "model.safetensors.index.json",
       "rhea.json", "preprocessor_config.json", "processor_config.json", "tiktoken.model"});
  const std::filesystem::path path = file.path;
  if (path.parent_path() == "additional_chat_templates" && path.extension() == ".jinja") {
    return true;
  }
  return file.path.find('/') == std::string::npos &&
         std::any_of(kBeginnings.begin(), kBeginnings.end(),
                     [&](std::string_view begin) { return file.path.starts_with(begin); });
}

// The weights as transformers names them, or all that there are ("consolidated.safetensors" is often a second copy).
Files safetensors(const Files& files) {
  const auto is_top = [](const RepositoryFile& file) {
    return file.path.ends_with(".safetensors") && file.path.find('/') == std::string::npos;
  };
  const Files all = select(files, is_top);
  const auto named = [&](std::string_view begin) {
    return select(all, [&](const RepositoryFile& file) { return file.path.starts_with(begin); });
  };
  Files weights = named("model.safetensors");
  weights = weights.empty() ? named("model-") : weights;
  weights = weights.empty() ? all : weights;
  const Files adapter = named("adapter_model.safetensors");
  if (weights.size() != all.size()) {
    weights.insert(weights.end(), adapter.begin(), adapter.end());
  }
  return weights;
}

// "a/SmolLM2-135M.Q4_K_M.gguf" has the quantisation "q4_k_m".
bool has_quantisation(const RepositoryFile& file, const std::string& quantisation) {
  const std::string name = lower_case(gguf_unsplit_path(file.path)), end = lower_case(quantisation) + ".gguf";
  return name.ends_with(end) &&
         (name.size() == end.size() || std::isalnum(static_cast<unsigned char>(name[name.size() - end.size() - 1])) == 0);
}

RepositoryFile choose_gguf(const HubName& name, const Files& files) {
  // Without the models that only turn pictures into tokens, and with only the first part of a split one.
  const Files models = select(files, [](const RepositoryFile& file) {
    return file.path.ends_with(".gguf") && file.path.find("mmproj") == std::string::npos && !is_later_gguf_part(file.path);
  });
  Files found = select(models, [&](const RepositoryFile& file) {
    return !name.path.empty() ? file.path == gguf_split_paths(name.path).front()
                              : has_quantisation(file, name.quantisation.empty() ? kUsualQuantisation : name.quantisation);
  });
  const bool is_asked = !name.path.empty() || !name.quantisation.empty();
  if (found.empty() && !is_asked && models.size() == 1) {
    found = models;
  }
  const auto length = [](const RepositoryFile& file) { return std::pair(gguf_unsplit_path(file.path).size(), file.path.size()); };
  if (!found.empty()) {  // the shortest: "x-Q4_K_M.gguf", not "x-UD-Q4_K_M.gguf"
    return std::ranges::min(found, {}, length);
  }
  if (models.empty()) {
    fail(
        "{}: this repository has neither .safetensors files nor a GGUF model, so Rhea cannot read it. Choose "
        "another",
        name.text);
  }
  std::vector<std::string> names;
  std::transform(models.begin(), models.end(), std::back_inserter(names), [](const RepositoryFile& file) { return file.path; });
  fail("{}: {}. Name one of its files, as in {}/{}, or its quantization, as in {}:Q8_0. There are {}", name.text,
       is_asked ? "this repository has no such GGUF file" : "this repository has several GGUF files", name.repository,
       names.front(), name.repository, fmt::join(names, ", "));
}

Files with_all_parts(const HubName& name, const RepositoryFile& first, const Files& files) {
  Files parts;
  for (const std::string& path : gguf_split_paths(first.path)) {
    const auto part = std::ranges::find(files, path, &RepositoryFile::path);
    if (part == files.end()) {
      fail("{}: the repository lacks {}, a part of this split GGUF model. Choose another quantization", name.text, path);
    }
    parts.push_back(*part);
  }
  return parts;
}

}  // namespace

Files choose_model_files(const HubName& name, const Files& files) {
  Files weights = name.path.empty() && name.quantisation.empty() ? safetensors(files) : Files();
  if (weights.empty()) {
    return with_all_parts(name, choose_gguf(name, files), files);
  }
  if (std::ranges::find(files, "hf_quant_config.json", &RepositoryFile::path) != files.end()) {  // config.json may not say so
    fail(
        "{}: weights that NVIDIA's Model Optimizer has quantized (hf_quant_config.json) are not supported; use the original "
        "model, or a GGUF file",
        name.text);
  }
  // The small ones first: what is wrong with them shows early.
  Files chosen = select(files, is_description);
  chosen.insert(chosen.end(), weights.begin(), weights.end());
  return chosen;
}

}  // namespace rhea
