#include "rhea/hub/snapshot.h"

#include "rhea/core/error.h"
#include "rhea/core/files.h"
#include "rhea/core/gguf.h"
#include "rhea/core/hash.h"
#include "rhea/core/log.h"
#include "rhea/core/process/process_age.h"
#include "rhea/core/stop_signal.h"
#include "rhea/hub/api.h"
#include "rhea/hub/download.h"

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <functional>
#include <iterator>
#include <string>
#include <vector>

namespace rhea {
namespace {

namespace fs = std::filesystem;

// "models--org--name"
std::string folder_name(const HubName& name) {
  std::string folder = (name.is_dataset ? "datasets--" : "models--") + name.repository;
  return folder.replace(folder.find('/'), 1, "--");
}

std::string read_commit(const fs::path& reference) {
  if (!fs::is_regular_file(reference)) {
    return "";
  }
  std::string commit = read_file(reference, 4096);
  commit.erase(commit.find_last_not_of(" \r\n") + 1);
  return is_safe_name(commit) ? commit : "";
}

// The ranks of a job start together, so one of them asks for all.
bool is_from_this_command(const fs::path& reference) {
  const auto age = fs::file_time_type::clock::now() - fs::last_write_time(reference);
  return age.count() >= 0 && age <= process_age();
}

std::vector<RepositoryFile> files_on_disk(const fs::path& folder) {
  std::vector<RepositoryFile> files;
  for (const auto& entry : fs::recursive_directory_iterator(folder)) {
    if (entry.is_regular_file()) {
      files.push_back({.path = entry.path().lexically_relative(folder).string(), .size = entry.file_size(), .blob_id = ""});
    }
  }
  return files;
}

// As huggingface_hub writes it (bford.info/cachedir).
void tag_cache(const fs::path& cache) {
  if (!fs::exists(cache / "CACHEDIR.TAG")) {
    write_file_atomically(cache / "CACHEDIR.TAG",
                          "Signature: 8a477f597d28d172789f06886806bc55\n# This file is a cache directory tag created by Rhea.\n"
                          "# For information about cache directory tags, see:\n#\thttps://bford.info/cachedir/\n");
  }
}

std::string fetch_gguf_header(HubApi& api, const std::string& commit, const std::string& name, const RepositoryFile& file) {
  constexpr std::uint64_t kFirstRequest = 1 << 20, kLargestHeader = 256 << 20;
  const std::string shown = name + "/" + file.path;
  std::string prefix;
  for (std::uint64_t size = kFirstRequest; size <= kLargestHeader; size *= 2) {
    prefix += download_range(api, commit, file, prefix.size(), std::min(size, file.size)).bytes;
    if (!is_partial_gguf_header(shown, prefix) || size >= file.size) {
      return prefix;
    }
  }
  fail("{}: the GGUF header is larger than {} MiB: the file is corrupt", shown, kLargestHeader >> 20);
}

// A temporary folder of sparse files.
class PreviewFolder {
 public:
  PreviewFolder() {
    std::error_code error;
    std::string pattern = (fs::temp_directory_path(error) / "rhea-gguf-XXXXXX").string();
    if (!error && mkdtemp(pattern.data()) != nullptr) {
      path_ = pattern;
    }
  }
  ~PreviewFolder() {
    std::error_code ignored;
    fs::remove_all(path_, ignored);
  }
  PreviewFolder(const PreviewFolder&) = delete;
  PreviewFolder& operator=(const PreviewFolder&) = delete;

  const fs::path& path() const { return path_; }

  // Returns false if the system has no usable temporary space.
  bool add(const RepositoryFile& file, const std::string& header) const {
    if (path_.empty()) {
      return false;
    }
    const fs::path copy = path_ / file.path;
    std::error_code error;
    fs::create_directories(copy.parent_path(), error);
    const bool is_written = std::ofstream(copy, std::ios::binary).write(header.data(), std::ssize(header)).flush().good();
    fs::resize_file(copy, file.size, error);
    return is_written && !error;
  }

 private:
  fs::path path_;
};

// Checks a GGUF model on the hub from its headers, before the weights are downloaded.
// Throws Error if GgufFile or the optional `check` rejects the model. `check` gets the path of a temporary sparse copy with the
// real metadata and tensor list but no weights. `name` replaces the temporary folder in messages.
void preview_gguf(HubApi& api, const std::string& commit, const std::string& name, const std::vector<RepositoryFile>& parts,
                  const std::function<void(const fs::path&)>& check) {
  const PreviewFolder folder;
  for (const RepositoryFile& part : parts) {
    if (!folder.add(part, fetch_gguf_header(api, commit, name, part))) {
      return;  // the same checks run when the downloaded model is opened
    }
  }
  try {
    const GgufFile model(folder.path() / parts.front().path);
    if (check) {
      check(model.name());
    }
  } catch (const Error& error) {
    std::string message = error.what();
    if (!message.starts_with(folder.path().string())) {
      throw;
    }
    throw InputError(message.replace(0, folder.path().string().size(), name), error.status());
  }
}

}  // namespace

HubSnapshot::HubSnapshot(HubName name, const ListingScope& scope)
    : name_(std::move(name)), settings_(read_hub_settings()), repository_(settings_.cache / folder_name(name_)) {
  update_reference(scope);
  list(scope);
}

// As in huggingface_hub, any failure leaves the cache's commit in use.
void HubSnapshot::update_reference(const ListingScope& scope) {
  const fs::path reference = repository_ / "refs" / name_.revision;
  if (settings_.is_offline || read_commit(reference).empty() || is_from_this_command(reference)) {
    return;
  }
  try {
    const auto lock = lock_in_hub_cache(settings_.cache / ".locks" / repository_.filename() / "ref.lock", "lists " + name_.text);
    if (is_from_this_command(reference)) {
      return;
    }
    const std::string commit = HubApi(name_, settings_).try_find_commit();
    if (commit.empty()) {
      log_info("{}: the hub does not answer for it, so the copy on this machine is used", name_.text);
    } else if (commit != read_commit(reference)) {
      set_commit(commit);
      list_from_hub(scope);
      write_file_atomically(reference, commit);
      log_info("{} has changed on the hub, and is now at commit {}", name_.text, commit);
    }
    fs::last_write_time(reference, fs::file_time_type::clock::now());
  } catch (const Stopped&) {
    throw;
  } catch (const std::exception& error) {
    set_commit("");
    files_.clear();
    is_fully_listed_ = false;
    log_info("{}: the copy on this machine is used, because the cache cannot be updated: {}", name_.text, error.what());
  }
}

void HubSnapshot::list(const ListingScope& scope) {
  if (is_fully_listed_ || list_from_cache(scope)) {
    return;
  }
  const bool is_known = !commit_.empty();
  try {
    list_from_hub(scope);
  } catch (const Stopped&) {
    throw;
  } catch (const Error&) {
    // Older versions of huggingface_hub keep no list of a repository's files. Beside lists of folders, the copy is only a part.
    if (!is_known || !fs::is_directory(folder_) || fs::exists(repository_ / "folders" / commit_)) {
      throw;
    }
    add_files({}, files_on_disk(folder_));
    log_info("{}: the hub does not answer, so the copy on this machine is used as it is ({} files)", name_.text, files_.size());
  }
}

void HubSnapshot::set_commit(const std::string& commit) {
  commit_ = commit;
  folder_ = repository_ / "snapshots" / commit;
}

fs::path HubSnapshot::list_path(const ListingScope& scope) const {
  if (scope == ListingScope()) {
    return repository_ / "trees" / (commit_ + ".json");
  }
  const std::uint64_t hash = hash_name(fmt::format("{} {}", scope.folder, scope.is_recursive));
  return repository_ / "folders" / commit_ / fmt::format("{:016x}.json", hash);
}

void HubSnapshot::add_files(const ListingScope& scope, std::vector<RepositoryFile> files) {
  is_fully_listed_ = scope == ListingScope();
  std::ranges::move(files, std::back_inserter(files_));
  std::ranges::sort(files_, {}, &RepositoryFile::path);
  files_.erase(std::ranges::unique(files_, {}, &RepositoryFile::path).begin(), files_.end());
}

bool HubSnapshot::list_from_cache(ListingScope scope) {
  if (commit_.empty()) {
    set_commit(is_commit(name_.revision) ? name_.revision : read_commit(repository_ / "refs" / name_.revision));
  }
  while (!commit_.empty()) {
    if (auto files = read_file_list(list_path(scope))) {
      add_files(scope, std::move(*files));
      return true;
    }
    if (scope == ListingScope()) {
      break;
    }
    scope = {.folder = scope.is_recursive ? fs::path(scope.folder).parent_path().string() : scope.folder};  // the next larger one
  }
  return false;
}

void HubSnapshot::list_from_hub(const ListingScope& scope) {
  if (settings_.is_offline) {
    fail("{}: it is not in the cache ({}), and HF_HUB_OFFLINE is set: unset it to download, or name a folder on disk", name_.text,
         settings_.cache.string());
  }
  // One rank asks the hub, and the others find its answer.
  const auto lock = lock_in_hub_cache(settings_.cache / ".locks" / repository_.filename() / "list.lock", "lists " + name_.text);
  if (list_from_cache(scope)) {
    return;
  }
  HubApi api(name_, settings_);
  const bool is_new = commit_.empty();
  if (is_new) {
    set_commit(api.find_commit());
  }
  HubListing listing = api.list_files(commit_, scope);
  tag_cache(settings_.cache);
  write_file_list(list_path(listing.scope), listing.files);
  add_files(listing.scope, std::move(listing.files));
  if (is_new && commit_ != name_.revision) {
    write_file_atomically(repository_ / "refs" / name_.revision, commit_);
  }
}

void HubSnapshot::link(const RepositoryFile& file) const {
  const fs::path pointer = folder_ / file.path, blob = repository_ / "blobs" / file.etag();
  make_folder(pointer.parent_path());
  std::error_code error;
  if (fs::is_symlink(pointer) && !fs::exists(pointer)) {
    fs::remove(pointer, error);  // its blob was removed
  }
  fs::create_symlink(blob.lexically_relative(pointer.parent_path()), pointer, error);
  if (error && !fs::exists(pointer)) {
    fs::rename(blob, pointer, error);  // a file system without links; huggingface_hub does the same
  }
  if (error && !fs::exists(pointer)) {
    fail("{}: cannot create: {}", pointer.string(), error.message());
  }
}

void HubSnapshot::preview(const std::vector<RepositoryFile>& parts, const std::function<void(const fs::path&)>& check) const {
  const auto is_cached = [this](const RepositoryFile& file) {
    return fs::exists(folder_ / file.path) || fs::exists(repository_ / "blobs" / file.etag());
  };
  if (!settings_.is_offline && !std::ranges::all_of(parts, is_cached)) {
    HubApi api(name_, settings_);
    preview_gguf(api, commit_, name_.repository, parts, check);
  }
}

fs::path HubSnapshot::fetch(const RepositoryFile& file, const fs::path& destination, std::stop_token stop) const {
  if (fs::exists(folder_ / file.path)) {
    return folder_ / file.path;
  }
  if (settings_.is_offline) {
    fail("{}: {} is not in the cache, and HF_HUB_OFFLINE is set: unset it to download it", name_.text, file.path);
  }
  HubApi api(name_, settings_);
  download_quietly(api, commit_, {file, destination, destination.string() + ".lock", std::move(stop)});
  return destination;
}

void HubSnapshot::download(const std::vector<RepositoryFile>& files) const {
  std::vector<RepositoryFile> unlinked;
  std::vector<BlobDownload> missing;
  for (const RepositoryFile& file : files) {
    const fs::path blob = repository_ / "blobs" / file.etag();
    if (fs::exists(folder_ / file.path)) {
      continue;
    }
    unlinked.push_back(file);
    const auto is_same = [&](const BlobDownload& other) { return other.blob == blob; };
    if (!fs::exists(blob) && std::none_of(missing.begin(), missing.end(), is_same)) {
      missing.push_back({file, blob, settings_.cache / ".locks" / repository_.filename() / (file.etag() + ".lock")});
    }
  }
  if (!missing.empty() && settings_.is_offline) {
    fail("{}: {} of its files are not in the cache ({}), and HF_HUB_OFFLINE is set: unset it to download them", name_.text,
         missing.size(), folder_.string());
  }
  if (!missing.empty()) {
    HubApi api(name_, settings_);
    download_blobs(api, commit_, name_.text, missing);
  }
  std::for_each(unlinked.begin(), unlinked.end(), [this](const RepositoryFile& file) { link(file); });
}

std::vector<fs::path> downloads_of(const HubName& name) {
  fs::path folder = fs::absolute(read_hub_settings().cache) / folder_name(name) / "snapshots";
  std::vector<fs::path> files;
  std::error_code ignored;
  for (const fs::directory_entry& entry : fs::recursive_directory_iterator(folder, ignored)) {
    if (entry.is_regular_file(ignored)) {
      files.push_back(entry.path());
    }
  }
  while (!fs::exists(folder, ignored) && folder.has_relative_path()) {
    folder = folder.parent_path();
  }
  return files.empty() ? std::vector{folder} : files;
}

}  // namespace rhea
