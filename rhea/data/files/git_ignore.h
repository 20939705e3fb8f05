// Leaves out the files that git ignores, which are often secrets or generated. It asks git itself.
#pragma once

#include <filesystem>
#include <string>
#include <vector>

namespace rhea {

// Removes the ignored ones from all the files that `name`, a folder or a pattern, stands for. With `warns`, it names
// them. A .gitignore also counts outside a repository.
//
// Datasets are often ignored themselves. So if git leaves nothing, or only a README beside ignored records, all files stay, and
// it returns true. Throws UsageError if those are not one kind of data, if ignored data outweighs the rest of a folder that is
// no repository's root, or if git fails.
bool remove_git_ignored(const std::string& name, std::vector<std::filesystem::path>& files, bool warns);

}  // namespace rhea
