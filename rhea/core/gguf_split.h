// File names of a split GGUF model, as llama-gguf-split writes them: MODEL-00001-of-00003.gguf.
#pragma once

#include <string>
#include <vector>

namespace rhea {

// Returns the paths of all parts in order, given any of them. Returns just `path` if it is not named like a part.
std::vector<std::string> gguf_split_paths(const std::string& path);

// Removes the part numbers: "MODEL.gguf".
std::string gguf_unsplit_path(const std::string& path);

// Returns true for the second and later parts, which a list of models leaves out.
bool is_later_gguf_part(const std::string& path);

}  // namespace rhea
