#include "rhea/hub/hub.h"

#include "rhea/core/did_you_mean.h"
#include "rhea/core/error.h"
#include "rhea/hub/model_files.h"
#include "rhea/hub/ollama_store.h"
#include "rhea/hub/path_pattern.h"
#include "rhea/hub/snapshot.h"

#include <algorithm>
#include <iterator>
#include <set>

namespace rhea {
namespace {

namespace fs = std::filesystem;

constexpr std::string_view kDatasets = "hf://datasets/";

bool is_hidden(const std::string& path) {
  return path.starts_with('.') || path.find("/.") != std::string::npos;
}

HubName require_model_name(const std::string& name) {
  auto parsed = parse_model_name(name);
  if (!parsed) {
    fail_usage("{}: a model on the hub is named ORG/NAME, with @REVISION, :QUANTIZATION or /FILE.gguf after it if needed", name);
  }
  return std::move(*parsed);
}

std::vector<RepositoryFile> config_among(std::vector<RepositoryFile> files) {
  std::erase_if(files, [](const RepositoryFile& file) { return file.path != "config.json"; });
  return files;
}

bool is_gguf_model(const std::vector<RepositoryFile>& files) {
  return files.back().path.ends_with(".gguf");
}

HubName dataset_at(const std::string& path, const std::string& commit) {
  HubName name = parse_dataset_name(path);
  name.revision = commit.empty() ? name.revision : commit;
  return name;
}

const RepositoryFile& listed_file(const HubSnapshot& snapshot, const fs::path& file) {
  const std::string path = file.lexically_relative(snapshot.folder()).string();
  const auto found = std::ranges::lower_bound(snapshot.files(), path, {}, &RepositoryFile::path);
  if (found == snapshot.files().end() || found->path != path) {
    fail("{}: the dataset has no file {}", snapshot.name().text, path);
  }
  return *found;
}

bool has_match(const HubSnapshot& snapshot, const std::string& pattern) {
  return std::ranges::any_of(snapshot.files(),
                             [&](const RepositoryFile& file) { return matches_path_pattern(pattern, file.path); });
}

// Lists everything if that is likely to take fewer requests, or if nothing matches.
void list_patterns(HubSnapshot& snapshot, const std::vector<std::string>& patterns) {
  constexpr std::size_t kMostScopes = 32;
  std::set<ListingScope> scopes;
  std::ranges::transform(patterns, std::inserter(scopes, scopes.end()), scope_of_pattern);
  if (scopes.size() > kMostScopes) {
    scopes = {ListingScope()};
  }
  for (const ListingScope& scope : scopes) {
    snapshot.list(scope);
  }
  if (std::ranges::none_of(patterns, [&](const std::string& pattern) { return has_match(snapshot, pattern); })) {
    snapshot.list({});
  }
}

// The first listing shows whether the path names files or a folder, and whether the repository has a card.
std::unique_ptr<HubSnapshot> list_dataset(const HubName& name, const HubDataset::PatternsOfCard& patterns_of) {
  auto snapshot = std::make_unique<HubSnapshot>(name, scope_of_pattern(name.path));
  if (snapshot->is_fully_listed() || has_match(*snapshot, name.path)) {
    return snapshot;
  }
  std::vector<std::string> patterns;
  if (!name.path.empty()) {
    patterns = {name.path + "/**"};
  } else if (patterns_of && has_match(*snapshot, "README.md")) {
    const fs::path card = snapshot->folder() / "README.md";
    snapshot->download({listed_file(*snapshot, card)});
    patterns = patterns_of(card);
  }
  list_patterns(*snapshot, patterns);
  return snapshot;
}

}  // namespace

bool looks_like_hub_name(const std::string& name) {
  const std::optional<HubName> parsed = parse_model_name(name);
  if ((!parsed && !is_ollama_name(name)) || fs::exists(name)) {
    return false;
  }
  return (parsed && is_commit(parsed->revision)) || !fs::is_directory(name.substr(0, name.find('/')));
}

std::string hub_name_advice(const std::string& path) {
  return parse_model_name(path) ? fmt::format(". For the model of this name on the Hugging Face hub, write hf://{}", path) : "";
}

std::string hub_commit_of(const std::string& name) {
  if (is_hub_dataset(name)) {
    const HubName dataset = parse_dataset_name(name);
    return HubSnapshot(dataset, scope_of_pattern(dataset.path)).commit();
  }
  return looks_like_hub_name(name) && !is_ollama_name(name) ? HubSnapshot(require_model_name(name)).commit() : "";
}

std::string model_at_commit(const std::string& name, const std::string& commit) {
  const HubName model = require_model_name(name);
  return fmt::format("{}@{}{}{}{}{}", model.repository, commit, model.path.empty() ? "" : "/", model.path,
                     model.quantisation.empty() ? "" : ":", model.quantisation);
}

fs::path find_or_download_model_config(const std::string& name, const std::function<void(const fs::path&)>& check_gguf) {
  if (is_ollama_name(name)) {
    return find_ollama_model(name);
  }
  const HubSnapshot snapshot(require_model_name(name));
  // A cache without a file list may hold config.json alone, which says nothing about the format of the weights.
  const std::vector<RepositoryFile>& all = snapshot.files();
  const std::vector<RepositoryFile> config = config_among(all.size() == 1 ? all : choose_model_files(snapshot.name(), all));
  if (config.empty()) {
    return find_or_download_model(name, {}, check_gguf);  // GGUF files say it themselves
  }
  snapshot.download(config);
  return snapshot.folder();
}

fs::path find_or_download_model(const std::string& name, const std::function<void(const fs::path&)>& check_config,
                                const std::function<void(const fs::path&)>& check_gguf) {
  if (is_ollama_name(name)) {
    return find_ollama_model(name);
  }
  const HubSnapshot snapshot(require_model_name(name));
  const std::vector<RepositoryFile> files = choose_model_files(snapshot.name(), snapshot.files());
  if (is_gguf_model(files)) {
    snapshot.preview(files, check_gguf);
    snapshot.download(files);
    return snapshot.folder() / files.front().path;
  }
  // Beside an adapter, it is that of its base.
  const bool is_adapter = std::ranges::find(files, "adapter_config.json", &RepositoryFile::path) != files.end();
  if (const auto config = config_among(files); check_config && !config.empty() && !is_adapter) {
    snapshot.download(config);
    check_config(snapshot.folder() / config.front().path);
  }
  snapshot.download(files);
  return snapshot.folder();
}

bool is_hub_dataset(const std::string& path) {
  return path.starts_with(kDatasets);
}

HubDataset::HubDataset(const std::string& path, const std::string& commit, const PatternsOfCard& patterns_of)
    : snapshot_(list_dataset(dataset_at(path, commit), patterns_of)) {
  const HubName& name = snapshot_->name();
  const std::string script = name.repository.substr(name.repository.find('/') + 1) + ".py";  // loads old data sets in Python
  std::vector<fs::path> inside, matching;
  for (const RepositoryFile& file : snapshot_->files()) {
    if (is_hidden(file.path) || file.path == script) {
      continue;
    }
    const fs::path place = snapshot_->folder() / file.path;
    if (name.path.empty() || file.path.starts_with(name.path + "/")) {
      inside.push_back(place);
    } else if (file.path == name.path || matches_path_pattern(name.path, file.path)) {
      matching.push_back(place);
    }
  }
  if (inside.empty() && matching.empty()) {
    std::vector<std::string> names;
    std::transform(snapshot_->files().begin(), snapshot_->files().end(), std::back_inserter(names),
                   [](const RepositoryFile& file) { return file.path; });
    fail_usage("{}: this dataset has no such file or folder{}", path, did_you_mean(name.path, names));
  }
  if (inside.empty()) {
    files_ = std::move(matching);
    return;
  }
  folder_ = name.path.empty() ? snapshot_->folder() : snapshot_->folder() / name.path;
  files_ = std::move(inside);
}

HubDataset::~HubDataset() = default;

const std::string& HubDataset::path() const {
  return snapshot_->name().text;
}

const std::string& HubDataset::commit() const {
  return snapshot_->commit();
}

const std::string& HubDataset::repository_path(const fs::path& file) const {
  return listed_file(*snapshot_, file).path;
}

std::uint64_t HubDataset::size(const fs::path& file) const {
  return listed_file(*snapshot_, file).size;
}

const std::string& HubDataset::checksum(const fs::path& file) const {
  return listed_file(*snapshot_, file).etag();
}

fs::path HubDataset::fetch(const fs::path& file, const fs::path& destination, std::stop_token stop) const {
  return snapshot_->fetch(listed_file(*snapshot_, file), destination, std::move(stop));
}

void HubDataset::download(const std::vector<fs::path>& files) const {
  const std::set<fs::path> paths(files.begin(), files.end());
  std::vector<RepositoryFile> wanted;
  for (const RepositoryFile& file : snapshot_->files()) {
    if (paths.contains(snapshot_->folder() / file.path)) {
      wanted.push_back(file);
    }
  }
  snapshot_->download(wanted);
}

}  // namespace rhea
