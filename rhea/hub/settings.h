// The environment variables that huggingface_hub reads, with the same meaning.
#pragma once

#include <filesystem>
#include <string>

namespace rhea {

struct HubSettings {
  std::filesystem::path cache;   // HF_HUB_CACHE; else "hub" in HF_HOME, which is ~/.cache/huggingface
  std::string endpoint;          // HF_ENDPOINT, without a slash at its end
  std::string token;             // HF_TOKEN, or from the file that `hf auth login` writes; empty: none
  std::string token_place;       // where that was, for messages
  bool is_offline = false;       // HF_HUB_OFFLINE
  bool withholds_token = false;  // HF_HUB_DISABLE_IMPLICIT_TOKEN
};

HubSettings read_hub_settings();

// Returns $XDG_CACHE_HOME, or ~/.cache.
std::filesystem::path user_cache_folder();

}  // namespace rhea
