// MODEL means MODEL:latest. USER/MODEL:TAG and hf.co/ORG/NAME:TAG use Ollama's copy if there is one, and the hub otherwise.
// Without a tag, they always mean the hub.
#include "rhea/hub/ollama_store.h"

#include "rhea/core/error.h"
#include "rhea/core/files.h"
#include "rhea/core/json_view.h"
#include "rhea/core/lower_case.h"
#include "rhea/hub/checksum.h"
#include "rhea/hub/hub_name.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <cstdlib>
#include <optional>
#include <regex>
#include <vector>

namespace rhea {
namespace {

namespace fs = std::filesystem;

// [[HOST/]USER/]MODEL[:TAG]; omitted parts are empty.
struct OllamaName {
  std::string host, user, model, tag;
};

std::optional<OllamaName> parse_ollama_name(const std::string& text) {
  constexpr std::size_t kLongestName = 600;  // std::regex recurses for each character
  static const std::regex form(R"((?:(?:(\w[\w.:-]*)/)?(\w[\w-]*)/)?(\w[\w.-]*)(?::(\w[\w.-]*))?)");
  std::smatch match;
  if (text.size() > kLongestName || !std::regex_match(text, match, form)) {
    return std::nullopt;
  }
  return OllamaName{match[1], match[2], match[3], match[4]};
}

std::vector<std::string> ollama_stores() {
  if (const char* chosen = std::getenv("OLLAMA_MODELS"); chosen != nullptr && *chosen != '\0') {
    return {fs::absolute(chosen).string()};
  }
  std::vector<std::string> stores = {"/usr/share/ollama/.ollama/models", "/var/lib/ollama"};
  if (const char* user_home = std::getenv("HOME")) {
    stores.insert(stores.begin(), fmt::format("{}/.ollama/models", user_home));
  }
  return stores;
}

// The store of Ollama's service is often closed to other users.
std::vector<std::string> names_in_store(const fs::path& folder) {
  try {
    return names_in(folder);
  } catch (const InputError&) {
    return {};
  }
}

// Ignores case, as Ollama does. Returns an empty path if there is no such entry.
fs::path find_entry(const fs::path& folder, const std::string& name) {
  for (const std::string& entry : names_in_store(folder)) {
    if (lower_case(entry) == lower_case(name)) {
      return folder / entry;
    }
  }
  return {};
}

// Returns the folder with one manifest per tag.
fs::path find_tags(const fs::path& store, const OllamaName& name) {
  const fs::path host = find_entry(store / "manifests", name.host.empty() ? "registry.ollama.ai" : name.host);
  return find_entry(find_entry(host, name.user.empty() ? "library" : name.user), name.model);
}

fs::path find_manifest(const fs::path& store, const OllamaName& name) {
  return find_entry(find_tags(store, name), name.tag.empty() ? "latest" : name.tag);
}

std::vector<JsonView> layers_of_kind(const JsonFile& manifest, const std::string& kind) {
  std::vector<JsonView> layers = manifest.top().has("layers") ? manifest.top()["layers"].items() : std::vector<JsonView>();
  std::erase_if(layers,
                [&](const JsonView& layer) { return layer["mediaType"].string() != "application/vnd.ollama.image." + kind; });
  return layers;
}

fs::path blob_of_layer(const fs::path& store, const JsonView& layer) {
  constexpr std::string_view kPrefix = "sha256:";
  const std::string_view digest = layer["digest"].string();
  if (!digest.starts_with(kPrefix) || !is_checksum(digest.substr(kPrefix.size()))) {
    layer["digest"].refuse("{:?} is not a SHA-256 digest", digest);
  }
  return store / "blobs" / fmt::format("sha256-{}", digest.substr(kPrefix.size()));
}

fs::path weights_in_manifest(const std::string& name, const fs::path& store, const JsonFile& manifest) {
  const std::vector<JsonView> weights = layers_of_kind(manifest, "model");
  if (weights.size() != 1) {
    fail("{}: expected one GGUF file in this Ollama model, found {}. Cloud and safetensors models are not supported", name,
         weights.size());
  }
  fs::path blob = blob_of_layer(store, weights.front());
  if (!fs::exists(blob)) {
    fail("{}: its weights {} are missing; run `ollama pull {}`", name, blob.string(), name);
  }
  if (!layers_of_kind(manifest, "adapter").empty()) {
    fail("{}: this Ollama model has an ADAPTER, which Rhea does not apply. Use a merged model, or its base model {}", name,
         blob.string());
  }
  if (!layers_of_kind(manifest, "messages").empty()) {
    fail("{}: this Ollama model has MESSAGE lines, which Rhea does not apply. To use it without them, name its weights: {}", name,
         blob.string());
  }
  return blob;
}

}  // namespace

bool is_ollama_name(const std::string& name) {
  const auto parsed = parse_ollama_name(name);
  if (!parsed || (parsed->tag.empty() && parse_model_name(name))) {
    return false;
  }
  if (parsed->user.empty() && !parsed->tag.empty()) {
    return true;
  }
  return std::ranges::any_of(ollama_stores(), [&](const std::string& store) {
    return !(parsed->tag.empty() ? find_tags(store, *parsed) : find_manifest(store, *parsed)).empty();
  });
}

std::string ollama_system_prompt(const std::string& name) {
  for (const std::string& store : ollama_stores()) {
    if (const fs::path path = find_manifest(store, parse_ollama_name(name).value_or(OllamaName())); !path.empty()) {
      const JsonFile manifest(path);
      const std::vector<JsonView> layers = layers_of_kind(manifest, "system");
      return layers.empty() ? "" : read_file(blob_of_layer(store, layers.back()));
    }
  }
  return {};
}

fs::path find_ollama_model(const std::string& name) {
  const auto parsed = parse_ollama_name(name);
  if (!parsed) {
    fail_usage("{}: an Ollama model is named MODEL:TAG, as in `ollama list`", name);
  }
  const std::vector<std::string> stores = ollama_stores();
  std::string installed;
  for (const std::string& store : stores) {
    if (const fs::path manifest = find_manifest(store, *parsed); !manifest.empty()) {
      return weights_in_manifest(name, store, JsonFile(manifest));
    }
    for (const std::string& tag : names_in_store(find_tags(store, *parsed))) {
      installed += fmt::format("{}{}:{}", installed.empty() ? ". Installed: " : ", ", parsed->model, tag);
    }
  }
  fail_usage(
      "{}: no such file, and no readable model of this name in Ollama's store ({}). Run `ollama pull {}`, or set OLLAMA_MODELS{}",
      name, fmt::join(stores, ", "), name, installed);
}

}  // namespace rhea
