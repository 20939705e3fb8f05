// One commit of a repository, in the cache on disk as huggingface_hub lays it out:
//
//   models--ORG--NAME/refs/main                 the commit of a branch or tag; its date says when the hub was last asked
//   models--ORG--NAME/trees/COMMIT.json         its files
//   models--ORG--NAME/blobs/CHECKSUM            their bytes
//   models--ORG--NAME/snapshots/COMMIT/a.json   a link to a blob
//
// Rhea adds folders/COMMIT/HASH.json: the files of one folder, in the format of the trees.
#pragma once

#include "rhea/hub/hub_name.h"
#include "rhea/hub/path_pattern.h"
#include "rhea/hub/repository_files.h"
#include "rhea/hub/settings.h"

#include <filesystem>
#include <functional>
#include <stop_token>
#include <string>
#include <vector>

namespace rhea {

class HubSnapshot {
 public:
  // Asks the hub for the commit of a branch or tag unless this command has, and otherwise only for what the cache lacks.
  explicit HubSnapshot(HubName name, const ListingScope& scope = {});

  // Adds at least these to files().
  void list(const ListingScope& scope);
  bool is_fully_listed() const { return is_fully_listed_; }

  const HubName& name() const { return name_; }
  const std::filesystem::path& folder() const { return folder_; }
  const std::vector<RepositoryFile>& files() const { return files_; }
  // Afterwards they are in the folder.
  void download(const std::vector<RepositoryFile>& files) const;
  const std::string& commit() const { return commit_; }
  // Returns the file in the folder if it is there. Otherwise downloads it to `destination`, outside the cache, and returns that.
  std::filesystem::path fetch(const RepositoryFile& file, const std::filesystem::path& destination, std::stop_token stop) const;
  // Calls preview_gguf() if any of the parts would have to be downloaded.
  void preview(const std::vector<RepositoryFile>& parts, const std::function<void(const std::filesystem::path&)>& check) const;

 private:
  std::filesystem::path list_path(const ListingScope& scope) const;
  void add_files(const ListingScope& scope, std::vector<RepositoryFile> files);
  void update_reference(const ListingScope& scope);
  bool list_from_cache(ListingScope scope);
  void list_from_hub(const ListingScope& scope);
  void set_commit(const std::string& commit);
  void link(const RepositoryFile& file) const;

  HubName name_;
  HubSettings settings_;
  std::filesystem::path repository_, folder_;
  std::string commit_;
  std::vector<RepositoryFile> files_;  // sorted
  bool is_fully_listed_ = false;
};

// Returns the files that the cache has of a repository. If it has none, returns the nearest folder above them that exists.
std::vector<std::filesystem::path> downloads_of(const HubName& name);

}  // namespace rhea
