#include "rhea/hub/settings.h"

#include "rhea/core/files.h"
#include "rhea/core/lower_case.h"

#include <cctype>
#include <cstdlib>
#include <initializer_list>

namespace rhea {
namespace {

namespace fs = std::filesystem;

// The first of these variables that is set and not empty.
std::string variable(std::initializer_list<const char*> names) {
  for (const char* name : names) {
    const char* value = std::getenv(name);
    if (value != nullptr && *value != '\0') {
      return value;
    }
  }
  return "";
}

fs::path home() {
  const std::string folder = variable({"HOME"});
  return folder.empty() ? fs::path("/") : fs::path(folder);
}

// The folder that the variable names ("~" may stand in files that no shell has read), or else this one.
fs::path folder_of(std::initializer_list<const char*> names, const fs::path& otherwise) {
  const std::string value = variable(names);
  const fs::path folder = value.starts_with("~/") ? home() / value.substr(2) : fs::path(value);
  return value.empty() ? otherwise : fs::absolute(folder).lexically_normal();
}

bool is_true(const std::string& text) {
  const std::string value = lower_case(text);
  return value == "1" || value == "on" || value == "yes" || value == "true";
}

void read_token(const fs::path& hub_home, HubSettings& settings) {
  settings.token = variable({"HF_TOKEN", "HUGGING_FACE_HUB_TOKEN"});
  settings.token_place = "HF_TOKEN";
  const fs::path file = folder_of({"HF_TOKEN_PATH"}, hub_home / "token");
  if (settings.token.empty() && fs::exists(file)) {
    settings.token = read_file(file, 64 << 10);
    settings.token_place = file.string();
  }
  // It becomes a line of the request.
  std::erase_if(settings.token, [](unsigned char c) { return std::isspace(c) != 0 || std::iscntrl(c) != 0; });
}

}  // namespace

fs::path user_cache_folder() {
  return folder_of({"XDG_CACHE_HOME"}, home() / ".cache");
}

HubSettings read_hub_settings() {
  HubSettings settings;
  const fs::path hub_home = folder_of({"HF_HOME"}, user_cache_folder() / "huggingface");
  settings.cache = folder_of({"HF_HUB_CACHE", "HUGGINGFACE_HUB_CACHE"}, hub_home / "hub");
  settings.endpoint = variable({"HF_ENDPOINT"});
  if (settings.endpoint.empty()) {
    settings.endpoint = "https://huggingface.co";
  } else if (settings.endpoint.find("://") == std::string::npos) {
    settings.endpoint.insert(0, "https://");
  }
  settings.endpoint.erase(settings.endpoint.find_last_not_of('/') + 1);
  settings.is_offline = is_true(variable({"HF_HUB_OFFLINE", "TRANSFORMERS_OFFLINE"}));
  settings.withholds_token = is_true(variable({"HF_HUB_DISABLE_IMPLICIT_TOKEN"}));
  if (!settings.withholds_token) {
    read_token(hub_home, settings);
  }
  return settings;
}

}  // namespace rhea
