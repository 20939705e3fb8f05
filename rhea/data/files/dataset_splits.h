// Folders that hold a Hugging Face data set: which of their files are data, and of which split.
//
//   saved        by datasets' save_to_disk(): the files that state.json lists. Beside dataset_dict.json, a folder for each split
//   hub          laid out like a repository. Files named "data/SPLIT-00000-of-00003.parquet", which push_to_hub() writes, are the
//                data if there are any. Else the name of a folder or file says the split ("validation/1.jsonl", "test.csv"), by
//                the keywords of datasets: train, training; validation, valid, dev, val; test, testing, eval, evaluation
//   cache        of the datasets library: as hub ("my_set-train.arrow"), without what transformations returned
//                ("cache-1f2e.arrow")
//   any other    all files, but beside rows not README, LICENSE and dataset_infos.json
#pragma once

#include <filesystem>
#include <string>
#include <vector>

namespace rhea {

struct DatasetRoot {
  std::filesystem::path path;  // where its files are or will be
  std::string name;            // as the user would type it: hf://datasets/... on the hub
};

// Selects the files of a split from all of the folder's. An empty `split` means train or the only one. A local folder whose names
// do not clearly form splits is read in full. Throws UsageError naming the splits.
std::vector<std::filesystem::path> choose_data_files(const DatasetRoot& root, std::vector<std::filesystem::path> files,
                                                     const std::string& split);

// Tells whether the files are texts whose titles only happen to have the words of splits, as "staff-training.md" does. The names
// of real splits have no other word, or share their other words.
bool are_titled_notes(const DatasetRoot& root, const std::vector<std::filesystem::path>& files);

// Tells whether a repository's file is never data, such as its card. `path` is relative to the repository.
bool is_repository_metadata(const std::filesystem::path& path);

// The split that a path inside the folder says, or nothing: "data/train_sft-00000-of-00002.parquet" belongs to "train_sft".
// Folders' names, from the innermost out, come before the file's, as in datasets.
std::string split_of(const std::filesystem::path& path);

}  // namespace rhea
