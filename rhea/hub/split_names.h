// The hub's conventions for naming a dataset's files after their split. Each function returns "" if the name has none.
#pragma once

#include <filesystem>
#include <string>

namespace rhea {

// "train", "validation" or "test", if a word of the name stands for it. Words end at "-._ " and digits.
std::string split_keyword(const std::string& name);

// "data/SPLIT-00000-of-00003.parquet" is what push_to_hub() writes; SPLIT is any word. Older versions append a hash.
std::string sharded_split(const std::filesystem::path& path);

}  // namespace rhea
