// The files that make up a tokenizer, as a run's folder and every checkpoint keep them.
#pragma once

#include <filesystem>
#include <map>
#include <string>

namespace rhea {

// Name -> contents: tokenizer.json or tokenizer.model, its tokenizer_config.json, and the chat template that the run renders
// with, where a loader looks for it: the file `chat_template` if it is one, else the tokenizer's own.
std::map<std::string, std::string> tokenizer_files(const std::filesystem::path& tokenizer, const std::string& chat_template);

// Returns such files with this Jinja source as their only chat template.
std::map<std::string, std::string> with_chat_template(std::map<std::string, std::string> files, const std::string& source);

// Returns a folder in the cache that holds these files, and is named after their hash. Any number of processes may call it.
std::filesystem::path store_tokenizer_files(const std::map<std::string, std::string>& files,
                                            const std::filesystem::path& cache_folder);

}  // namespace rhea
