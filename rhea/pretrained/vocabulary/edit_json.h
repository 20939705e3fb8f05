#pragma once

#include <nlohmann/json.hpp>

#include <functional>
#include <map>
#include <string>

namespace rhea {

using TokenizerJson = nlohmann::ordered_json;
using TokenizerFiles = std::map<std::string, std::string>;

// Rewrites one of the tokenizer_files(), if it is among them, and keeps the order of its keys.
void edit_json(TokenizerFiles& files, const std::string& name, const std::function<void(TokenizerJson&)>& edit);

}  // namespace rhea
