// Checks a GGUF model on the hub from its headers, before the weights are downloaded.
#pragma once

#include "rhea/hub/api.h"

#include <filesystem>
#include <functional>
#include <string>
#include <vector>

namespace rhea {

// Throws Error if GgufFile or the optional `check` rejects the model. `check` gets the path of a temporary sparse copy with the
// real metadata and tensor list but no weights. `name` replaces the temporary folder in messages.
void preview_gguf(HubApi& api, const std::string& commit, const std::string& name, const std::vector<RepositoryFile>& parts,
                  const std::function<void(const std::filesystem::path&)>& check);

}  // namespace rhea
