// Models and data sets by their names on the Hugging Face hub.
//
// They are looked for in the cache on disk that huggingface_hub (Python) uses as well, and downloaded into it if they are not
// there. A command asks the hub once which commit a branch is, and uses the cache's if the hub does not answer.
//
// Environment, as for huggingface_hub: HF_HOME, HF_HUB_CACHE, XDG_CACHE_HOME, HF_TOKEN, HF_TOKEN_PATH, HF_ENDPOINT,
// HF_HUB_OFFLINE, HF_HUB_DISABLE_IMPLICIT_TOKEN.
//
// Everything here throws Error with one sentence that says what to do, and Stopped when the program is asked to stop; what was
// downloaded until then is kept, and the next call continues from there. Any thread and any number of processes may call at once.
#pragma once

#include <cstdint>
#include <filesystem>
#include <functional>
#include <memory>
#include <stop_token>
#include <string>
#include <vector>

namespace rhea {

class HubSnapshot;

// Whether a model's name can only be meant that way: it has one of the forms below, and is no path. A path exists,
// or begins with a folder that does.
//
//   org/name                  the folder with config.json, tokenizer and safetensors; or a GGUF file, if there are only such
//   org/name:Q4_K_M           the GGUF file with this quantisation
//   org/name/folder/a.gguf    this GGUF file
//   org/name@revision         any of them at a branch, tag or commit: org/name@v1.0:Q4_K_M
//   llama3.2:1b               a model in Ollama's local store (ollama_store.h)
//
// A name may begin with hf:// or hf.co/, or be the URL of a repository or a GGUF file.
bool looks_like_hub_name(const std::string& name);
// Returns what to add to the error for a missing path, if that could be meant as a name on the hub.
std::string hub_name_advice(const std::string& path);

// Returns the commit that the name of a model or dataset stands for in this command; empty if it is not on the hub.
std::string hub_commit_of(const std::string& name);
// Returns the model's name with that commit as its revision.
std::string model_at_commit(const std::string& name, const std::string& commit);

// The folder or the GGUF file, complete. Of a folder only those files are downloaded that Rhea reads. check_config gets the path
// of a folder's config.json before the weights are downloaded, and throws if they would be of no use. check_gguf does the same
// with a copy of a GGUF model that has no weights. Of a split model, the first part is returned.
std::filesystem::path find_or_download_model(const std::string& name,
                                             const std::function<void(const std::filesystem::path&)>& check_config = {},
                                             const std::function<void(const std::filesystem::path&)>& check_gguf = {});

// The folder with the model's config.json: enough to know its size without downloading it. A GGUF model is downloaded.
std::filesystem::path find_or_download_model_config(const std::string& name,
                                                    const std::function<void(const std::filesystem::path&)>& check_gguf = {});

// Whether a data set's path is one on the hub: hf://datasets/ORG/NAME[@REVISION][/PATH]. PATH is a folder, a file or a pattern.
bool is_hub_dataset(const std::string& path);

// A data set's files, which need not be on disk yet: so only those of one split have to be downloaded.
class HubDataset {
 public:
  // Returns the patterns of the files that are needed, given the path of the dataset's README.md; none: all files.
  using PatternsOfCard = std::function<std::vector<std::string>(const std::filesystem::path&)>;
  // Lists only the folders of these patterns, so files() may lack other files. An empty commit: the path's revision.
  HubDataset(const std::string& path, const std::string& commit, const PatternsOfCard& patterns_of);
  ~HubDataset();

  const std::string& path() const;  // as it was given
  const std::string& commit() const;

  // What the path names if that is a folder (with subfolders); empty if it names files.
  const std::filesystem::path& folder() const { return folder_; }
  // Where each file is or will be, sorted; without hidden ones.
  const std::vector<std::filesystem::path>& files() const { return files_; }
  // Afterwards these are on disk.
  void download(const std::vector<std::filesystem::path>& files) const;
  // Return what the hub lists for one of files().
  const std::string& repository_path(const std::filesystem::path& file) const;
  std::uint64_t size(const std::filesystem::path& file) const;
  const std::string& checksum(const std::filesystem::path& file) const;
  // Returns one of files() if it is in the cache. Otherwise downloads it to `destination` and returns that.
  std::filesystem::path fetch(const std::filesystem::path& file, const std::filesystem::path& destination,
                              std::stop_token stop) const;

 private:
  std::unique_ptr<HubSnapshot> snapshot_;
  std::filesystem::path folder_;
  std::vector<std::filesystem::path> files_;
};

}  // namespace rhea
