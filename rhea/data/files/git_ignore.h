// Leaves out the files that git ignores, which are often secrets or generated. It asks git itself.
#pragma once

#include <filesystem>
#include <string>
#include <vector>

namespace rhea {

// Removes the ignored ones from all the files that `name`, a folder or a pattern, stands for. With `warns`, it names
// them. A .gitignore also counts outside a repository.
//
// Datasets are often ignored themselves, and naming them is what selects them. So all stay if all are ignored, or if only a
// README is left beside ignored records. Throws UsageError if the ignored records may be the dataset that is meant, or if git
// fails.
void remove_git_ignored(const std::string& name, std::vector<std::filesystem::path>& files, bool warns);

}  // namespace rhea
