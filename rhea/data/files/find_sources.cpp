#include "rhea/data/files/find_sources.h"

#include "rhea/core/error.h"
#include "rhea/core/files.h"
#include "rhea/core/log.h"
#include "rhea/core/log_filter.h"
#include "rhea/core/lower_case.h"
#include "rhea/core/process/outcome.h"
#include "rhea/core/stop_signal.h"
#include "rhea/core/storage.h"
#include "rhea/data/files/byte_stream.h"
#include "rhea/data/files/data_formats.h"
#include "rhea/data/files/dataset_card.h"
#include "rhea/data/files/dataset_splits.h"
#include "rhea/data/files/expand_pattern.h"
#include "rhea/data/files/git_ignore.h"
#include "rhea/data/files/unsupported_files.h"
#include "rhea/data/files/working_folder.h"
#include "rhea/data/token_files/shard_record.h"
#include "rhea/hub/hub.h"
#include "rhea/hub/snapshot.h"

#include <algorithm>
#include <chrono>
#include <set>
#include <utility>

namespace rhea {
namespace {

namespace fs = std::filesystem;

SourceFile describe(const fs::path& path) {
  std::error_code error;
  SourceFile file{path, kind_of(path), fs::file_size(path, error), 0};
  if (error) {
    fail_io(error.value(), fmt::format("{}: {}", path.string(), error.message()));
  }
  if (file.size >= 120 && file.size <= 140) {
    read_file(path);  // rejects a Git LFS pointer, which has this size
  }
  const auto modified = fs::last_write_time(path).time_since_epoch();
  file.modified = std::chrono::duration_cast<std::chrono::nanoseconds>(modified).count();
  return file;
}

// Of a Megatron data set, the .idx stands for the .bin.
void sort_files(std::vector<fs::path>& files) {
  for (fs::path& file : files) {
    const fs::path bin = fs::path(file).replace_extension(".bin");
    if (file.extension() == ".idx" && fs::exists(bin)) {
      file = bin;
    }
  }
  std::sort(files.begin(), files.end());
  files.erase(std::unique(files.begin(), files.end()), files.end());
}

// Whether the file is still being written. Then says so, and throws if it is one of a folder of incomplete shards.
bool skips_unfinished(const fs::path& file) {
  if (file.extension() != kUnfinishedSuffix) {
    return false;
  }
  require_complete_shards(SourceFile{file}.folder());
  warn_about("data", "skipping {}: the file is incomplete, because the program that writes it was stopped or is still running",
             file.string());
  return true;
}

[[noreturn]] void refuse_split_of_file(const std::string& path, const std::string& split) {
  fail_usage("{}: this is a file, but only folders have splits. Name the folder, or leave out the split \"{}\"", path, split);
}

// The files in a folder and its subfolders, without hidden ones, sorted. Throws for incomplete shards among them.
std::vector<fs::path> files_in(const fs::path& folder) {
  std::vector<fs::path> files;
  require_complete_shards(folder);
  std::error_code error;
  auto entry = fs::recursive_directory_iterator(folder, fs::directory_options::follow_directory_symlink, error);
  for (; !error && entry != fs::recursive_directory_iterator(); entry.increment(error)) {
    const std::string name = entry->path().filename().string();
    const bool hidden = name.starts_with('.') || name.starts_with("~$");  // Excel's lock files
    if (entry->is_directory() && (hidden || is_written_by_runs(entry->path()))) {
      entry.disable_recursion_pending();
    } else if (!hidden && entry->is_directory()) {
      require_complete_shards(entry->path());
    } else if (!hidden && entry->is_regular_file() && !skips_unfinished(entry->path())) {
      files.push_back(entry->path());
    }
  }
  if (error) {
    fail_io(error.value(), fmt::format("{}: {}", folder.string(), error.message()));
  }
  sort_files(files);
  return files;
}

using Matches = std::map<fs::path, std::vector<fs::path>>;

// Returns each file or folder that a local path matches, with its files.
Matches matches_with_ignored(const std::string& path) {
  std::vector<fs::path> found = {path};
  if (!fs::exists(path)) {
    found = expand_pattern(path);
    std::erase_if(found, skips_unfinished);
  }
  sort_files(found);
  Matches matches;
  for (const fs::path& one : found) {
    matches[one] = fs::is_directory(one) ? files_in(one) : std::vector{one};
  }
  return matches;
}

std::vector<fs::path> files_of_matches(const Matches& matches) {
  std::vector<fs::path> all;
  for (const auto& [one, files] : matches) {
    all.insert(all.end(), files.begin(), files.end());
  }
  return all;
}

// A file that is named itself is read whatever git says.
Matches local_matches(const std::string& path, bool warns) {
  Matches matches = matches_with_ignored(path);
  std::vector<fs::path> all = files_of_matches(matches);
  if (all.empty() || (fs::exists(path) && !fs::is_directory(path))) {
    return matches;
  }
  remove_git_ignored(path, all, warns);
  std::ranges::sort(all);
  for (auto& [one, files] : matches) {
    std::erase_if(files, [&all](const fs::path& file) { return !std::ranges::binary_search(all, file); });
  }
  return matches;
}

// Beside sources that git keeps, a folder or a pattern does not name the secrets that happen to be its only files.
void require_sources_alike(std::vector<std::string> paths) {
  std::erase_if(paths, [](const std::string& path) {
    return is_hub_dataset(path) || (fs::is_regular_file(path) && has_record_format(path));
  });
  if (paths.size() < 2) {
    return;
  }
  const auto is_all_ignored = [](const std::string& path) {
    std::vector<fs::path> files = files_of_matches(matches_with_ignored(path));
    return !files.empty() && !fs::is_regular_file(path) && remove_git_ignored(path, files, /*warns=*/false);
  };
  const auto others = std::ranges::stable_partition(paths, is_all_ignored);
  if (!others.empty() && others.size() < paths.size()) {
    fail_usage("{}: git ignores all that this matches, unlike {}. Leave it out, or name its files", paths.front(),
               others.front());
  }
}

// The subset and split to take from each folder.
struct FolderSelection {
  std::string subset, split;
  bool names_stray_files = true;
  bool found_subsets = false;
  bool splits_files = false;  // into sheets, or by their column "split"
  std::set<fs::path> split_files = {};
  std::string text_field = {};

  // Where no name of a file and no card has a split, the rows may.
  [[nodiscard]] bool splits_rows_of(const fs::path& folder, const std::vector<fs::path>& files) const {
    const auto has_split = [&](const fs::path& file) { return !split_of(lower_case(file.lexically_relative(folder))).empty(); };
    return !split.empty() && splits_files && std::ranges::all_of(files, has_record_format) &&
           std::ranges::none_of(files, has_split) && !fs::exists(folder / "dataset_info.json") &&
           !fs::exists(folder / "dataset_dict.json");
  }

  std::vector<fs::path> choose(const DatasetRoot& root, const std::vector<fs::path>& files) {
    std::optional<LogFilter> said_when_read;
    if (!names_stray_files && splits_files) {
      said_when_read.emplace(LogFilter::Drops::kAll);
    }
    if (auto declared = choose_files_by_card(root, files, subset, split)) {
      found_subsets = true;
      return std::move(*declared);
    }
    if (split.empty() && !is_hub_dataset(root.name)) {
      if (auto texts = files_of_working_folder(root, files, text_field, names_stray_files && log_rank() == 0)) {
        return std::move(*texts);
      }
    }
    std::vector<fs::path> chosen = choose_by_names(root, files);
    skip_stray_files(root, chosen, names_stray_files && log_rank() == 0);
    return chosen;
  }

  [[nodiscard]] std::vector<fs::path> choose_by_names(const DatasetRoot& root, std::vector<fs::path> files) const {
    if (!split.empty() || !are_titled_notes(root, files)) {
      return choose_data_files(root, files, split);
    }
    log_info("{}: all files are read, because their names are titles. To read a split, set dataset.split", root.name);
    skip_media_files(root, files);
    reject_unsupported_files(root, files);
    return files;
  }
};

std::shared_ptr<const HubDataset> list_subset(const std::string& path, const std::string& commit, const std::string& subset) {
  const auto patterns_of = [&](const fs::path& card) {
    return patterns_of_subset({.path = card.parent_path(), .name = path}, subset);
  };
  return std::make_shared<const HubDataset>(path, commit, patterns_of);
}

// A cache that holds data files without the card must keep working offline.
void download_card(const HubDataset& dataset) {
  try {
    dataset.download({dataset.folder() / "README.md"});
  } catch (const InputError& error) {
    throw_if_stop_requested();
    if (std::ranges::none_of(dataset.files(), [](const fs::path& file) { return fs::exists(file); })) {
      throw;
    }
    warn_about("data", "the dataset's subsets are unknown, so its files are chosen by name: {}", error.what());
  }
}

// Returns the files of the split, and downloads only the card.
std::vector<fs::path> choose_hub_files(const HubDataset& dataset, FolderSelection& selection) {
  if (dataset.folder().empty()) {
    if (!selection.split.empty()) {
      refuse_split_of_file(dataset.path(), selection.split);
    }
    return dataset.files();
  }
  download_card(dataset);
  std::vector<fs::path> files = selection.choose({.path = dataset.folder(), .name = dataset.path()}, dataset.files());
  if (files.empty()) {
    fail_usage("{}: the dataset has no data files", dataset.path());
  }
  return files;
}

// The files that a path of the configuration stands for.
std::vector<fs::path> expand(const std::string& path, const std::string& commit, FolderSelection& selection) {
  if (is_hub_dataset(path)) {
    const auto dataset = list_subset(path, commit, selection.subset);
    std::vector<fs::path> files = choose_hub_files(*dataset, selection);
    std::ranges::for_each(files, kind_of);  // rejects unsupported files before they are downloaded
    dataset->download(files);
    return files;
  }
  Matches matches = local_matches(path, selection.names_stray_files && log_rank() == 0);
  if (matches.empty()) {
    fail_usage("{}: no such file or folder{}, and no file matches this pattern", path, looked_for(path));
  }
  std::vector<fs::path> files;
  for (auto& [one, inside] : matches) {
    if (inside.empty()) {
      continue;
    }
    if (fs::is_directory(one) && selection.splits_rows_of(one, inside)) {
      inside = FolderSelection{.subset = selection.subset, .split = "", .names_stray_files = false}.choose({one, one.string()},
                                                                                                           inside);
      selection.split_files.insert(inside.begin(), inside.end());
    } else if (fs::is_directory(one)) {
      inside = selection.choose({.path = one, .name = one.string()}, inside);
    } else if (!selection.split.empty() && selection.splits_files && has_record_format(one)) {
      selection.split_files.insert(one);
    } else if (!selection.split.empty()) {
      refuse_split_of_file(one.string(), selection.split);
    }
    files.insert(files.end(), inside.begin(), inside.end());
  }
  if (files.empty()) {
    fail_usage("{}: the folder has no files of text or records. For pictures, name a table with a column of their paths", path);
  }
  return files;
}

void require_subset_applied(const SourceOptions& options, const FolderSelection& selection) {
  if (!options.subset.empty() && options.subset_must_apply && !selection.found_subsets) {
    fail_usage("dataset.subset = {:?} needs an .xlsx file, or a dataset with `configs:` in its README.md", options.subset);
  }
}

}  // namespace

SourceKind kind_of(const fs::path& path) {
  if (path.extension() == kUnfinishedSuffix) {
    fail_usage(
        "{}: this file is incomplete, because the program that writes it was stopped or is still running. Let the program "
        "finish, then name the file that it produces",
        path.string());
  }
  const bool compressed = is_compressed_suffix(path.extension().string());
  const std::string suffix = format_suffix(compressed ? path.stem() : path);
  if (is_unsupported_spreadsheet(suffix)) {
    fail_usage("{}: {} files are not supported. Save the spreadsheet as .xlsx or as \"CSV UTF-8\"", path.string(), suffix);
  }
  if (is_unsupported_suffix(suffix)) {
    fail_usage(
        "{}: {} files are not supported. Use text, .jsonl, .json, .csv, .tsv (each also .gz, .zst or .bz2), .parquet, .arrow or "
        "llm.c's .bin",
        path.string(), suffix);
  }
  if (suffix == ".idx") {
    fail_usage("{}: this is the index of a Megatron dataset, but the .bin file of the same name is missing", path.string());
  }
  const SourceKind kind = kind_of_suffix(suffix);
  const bool is_mapped = kind == SourceKind::kParquet || kind == SourceKind::kArrow || kind == SourceKind::kTokenShard;
  if (compressed && (is_mapped || kind == SourceKind::kXlsx)) {
    fail_usage("{}: compressed {} files are not supported; decompress the file first", path.string(), suffix);
  }
  return kind;
}

std::vector<SourceFile> find_sources(const SourceOptions& options, bool names_stray_files) {
  if (options.paths.empty()) {
    fail_usage("the dataset has no path: name files, folders or patterns");
  }
  require_sources_alike(options.paths);
  std::vector<SourceFile> files;
  FolderSelection selection{.subset = options.subset,
                            .split = options.split,
                            .names_stray_files = names_stray_files,
                            .splits_files = true,
                            .text_field = options.text_field};
  std::set<fs::path> folders_of_shards;
  for (const std::string& path : options.paths) {
    const std::string commit = options.hub_commits.contains(path) ? options.hub_commits.at(path) : "";
    for (const fs::path& file : expand(path, commit, selection)) {
      files.push_back(describe(file));
      files.back().weight_column = options.weight_column;
      if (selection.split_files.contains(file)) {
        files.back().sheet = options.split;
        files.back().sheet_of_rows = files.back().kind == SourceKind::kXlsx ? options.subset : "";
      } else if (files.back().kind == SourceKind::kXlsx) {
        files.back().sheet = options.subset;
      }
      // Also shards that are named one by one, or by a pattern, are read only when all of their folder are there.
      if (files.back().kind == SourceKind::kTokenShard && folders_of_shards.insert(files.back().folder()).second) {
        require_complete_shards(files.back().folder());
      }
    }
  }
  if (std::ranges::count(files, SourceKind::kXlsx, &SourceFile::kind) == 0) {
    require_subset_applied(options, selection);
  }
  const auto is_shard = [](const SourceFile& file) { return file.kind == SourceKind::kTokenShard; };
  const auto shard = std::find_if(files.begin(), files.end(), is_shard);
  const auto text = std::find_if_not(files.begin(), files.end(), is_shard);
  if (shard != files.end() && text != files.end()) {
    fail_usage("{} is text, but {} is tokens: a dataset cannot mix text and tokens", text->path.string(), shard->path.string());
  }
  const auto other = std::find_if_not(files.begin(), files.end(), [](const SourceFile& file) { return is_records(file.kind); });
  if (options.format != nullptr && other != files.end()) {
    fail_usage(
        "{}: dataset.format needs records with named fields, but this file has none. Use .jsonl, .json, .csv, .tsv, .parquet or "
        ".arrow files, or dataset.format=text (not for DPO or GRPO). To train on chats and text together, give each its own "
        "path, and leave the format "
        "to be detected",
        other->path.string());
  }
  return files;
}

std::vector<fs::path> local_files_of(std::span<const std::string> paths) {
  const LogFilter said_when_read(LogFilter::Drops::kAll);
  std::vector<fs::path> files;
  for (const std::string& path : paths) {
    if (is_hub_dataset(path)) {
      std::ranges::move(downloads_of(parse_dataset_name(path)), std::back_inserter(files));
    } else if (!path.empty()) {
      std::ranges::move(files_of_matches(local_matches(path, /*warns=*/false)), std::back_inserter(files));
    }
  }
  return files;
}

std::vector<ListedFile> list_sources(const SourceOptions& options, const Revisions& pinned, bool names_stray_files) {
  require_sources_alike(options.paths);
  std::vector<ListedFile> files;
  FolderSelection selection{
      .subset = options.subset, .split = options.split, .names_stray_files = names_stray_files, .text_field = options.text_field};
  for (const std::string& path : options.paths) {
    if (!is_hub_dataset(path)) {
      for (const fs::path& file : expand(path, /*commit=*/"", selection)) {
        files.push_back({.file = describe(file)});
      }
      continue;
    }
    const auto hub = list_subset(path, pinned.contains(path) ? pinned.at(path) : "", options.subset);
    for (const fs::path& file : choose_hub_files(*hub, selection)) {
      files.push_back(
          {.file = {.path = file, .kind = kind_of(file), .size = hub->size(file)}, .hub = hub, .checksum = hub->checksum(file)});
    }
  }
  if (files.empty()) {
    fail_usage("the dataset has no files");
  }
  require_subset_applied(options, selection);
  return files;
}

}  // namespace rhea
