#include "rhea/data/files/unsupported_files.h"

#include "rhea/core/error.h"
#include "rhea/core/lower_case.h"
#include "rhea/core/process/outcome.h"
#include "rhea/data/files/byte_stream.h"
#include "rhea/data/files/data_formats.h"
#include "rhea/data/files/find_sources.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <set>
#include <span>
#include <string_view>

namespace rhea {
namespace {

namespace fs = std::filesystem;

constexpr auto kMedia =
    std::to_array<std::string_view>({".avi", ".bmp", ".flac", ".gif", ".heic", ".ico",  ".jpeg", ".jpg", ".m4a",  ".mkv", ".mov",
                                     ".mp3", ".mp4", ".ogg",  ".png", ".svg",  ".tiff", ".tif",  ".wav", ".webm", ".webp"});

constexpr auto kUnsupported =
    std::to_array<std::string_view>({".7z", ".doc", ".docx", ".epub", ".mobi", ".npy", ".npz", ".odt", ".pdf", ".ppt", ".pptx",
                                     ".pt", ".rar", ".tar", ".tgz", ".safetensors", ".xz", ".zip"});

constexpr auto kUnsupportedSpreadsheets = std::to_array<std::string_view>({".numbers", ".ods", ".xls", ".xlsb"});

bool contains(std::span<const std::string_view> suffixes, const std::string& suffix) {
  return std::find(suffixes.begin(), suffixes.end(), lower_case(suffix)) != suffixes.end();
}

bool is_job_marker(const fs::path& file) {
  constexpr auto kMarkers = std::to_array<std::string_view>({"_success", "_metadata", "_common_metadata"});
  const std::string name = file.filename().string();
  return contains(kMarkers, name) || name.starts_with("_committed_") || name.starts_with("_started_");
}

bool is_stray_file(const fs::path& file, bool is_beside_records) {
  constexpr auto kChecksums = std::to_array<std::string_view>({".crc", ".md5", ".sha1", ".sha256", ".sha512"});
  constexpr auto kNames = std::to_array<std::string_view>(
      {"md5sums", "sha1sums", "sha256sums", "sha512sums", "checksums", "checksums.txt", "thumbs.db", "desktop.ini"});
  constexpr auto kTooling = std::to_array<std::string_view>({".bak", ".bat", ".cff", ".ini", ".ipynb", ".lock", ".log", ".ps1",
                                                             ".py", ".pyc", ".sh", ".tmp", ".toml", ".yaml", ".yml"});
  const std::string suffix = file.extension().string();
  return contains(kChecksums, suffix) || contains(kNames, file.filename().string()) ||
         (is_beside_records && contains(kTooling, suffix));
}

// ".txt", ".jsonl.gz"
std::string ending_of(const fs::path& file) {
  const std::string suffix = file.extension().string();
  return is_compressed_suffix(suffix) ? file.stem().extension().string() + suffix : suffix;
}

// ".tar" for a.tar.gz
std::string uncompressed_suffix(const fs::path& file) {
  const std::string ending = ending_of(file);
  return ending.substr(0, ending.find('.', 1));
}

bool holds_records(const fs::path& file) {
  return has_record_format(file) && !is_stray_file(file, /*is_beside_records=*/true);
}

// "folder/*/*.txt" for folder/a/b.txt. A name without an ending stands for itself, and so does the file of a split, whose
// pattern would match the other splits too.
std::string pattern_of(const DatasetRoot& root, const fs::path& file) {
  const fs::path name = file.lexically_relative(root.path);
  fs::path pattern = root.name;
  if (!split_of(name).empty()) {
    return (pattern / name).string();
  }
  for (auto levels = std::distance(name.begin(), name.end()); levels > 1; --levels) {
    pattern /= "*";
  }
  return (pattern / (name.has_extension() ? "*" + ending_of(name) : name.filename().string())).string();
}

void reject_texts_beside_records(const DatasetRoot& root, const std::vector<fs::path>& files) {
  std::vector<fs::path> texts;
  std::set<std::string> of_records;
  for (const fs::path& file : files) {
    if (has_record_format(file)) {
      of_records.insert(pattern_of(root, file));
    } else if (kind_of(file) == SourceKind::kText) {
      texts.push_back(file);
    }
  }
  if (!texts.empty()) {
    fail_usage(
        "{}: the text beside the records may be data or only notes: {}. To read the records alone, name '{}'. To read the text "
        "too, add its files or a pattern to that list",
        root.name, some_file_names(root, texts), fmt::join(of_records, ","));
  }
}

}  // namespace

bool is_unsupported_suffix(const std::string& suffix) {
  return contains(kUnsupported, suffix) || is_unsupported_spreadsheet(suffix);
}

bool is_unsupported_spreadsheet(const std::string& suffix) {
  return contains(kUnsupportedSpreadsheets, suffix);
}

std::string some_file_names(const DatasetRoot& root, const std::vector<fs::path>& files) {
  constexpr std::size_t kNamed = 3;
  std::vector<std::string> names;
  for (const fs::path& file : std::span(files).first(std::min(files.size(), kNamed))) {
    names.push_back(file.lexically_relative(root.path).string());
  }
  const std::string rest = files.size() > kNamed ? fmt::format(" and {} more", files.size() - kNamed) : "";
  return fmt::format("{}{}", fmt::join(names, ", "), rest);
}

bool is_media_file(const fs::path& file) {
  return contains(kMedia, file.extension().string());
}

bool is_image_folder_metadata(const fs::path& file) {
  return file.stem() == "metadata";
}

bool is_tooling_file(const fs::path& file) {
  return is_job_marker(file) || is_stray_file(file, /*is_beside_records=*/true);
}

void skip_media_files(const DatasetRoot& root, std::vector<fs::path>& files) {
  std::set<std::string> media;
  const std::vector<fs::path> taken = take_files_if(files, is_media_file);
  std::ranges::transform(taken, std::inserter(media, media.end()), ending_of);
  const std::size_t skipped = taken.size();
  if (skipped > 0 && std::ranges::none_of(files, is_image_folder_metadata)) {
    warn_about("data", "{}: skipping {} file{} without text ({})", root.name, skipped, skipped == 1 ? "" : "s",
               fmt::join(media, ", "));
  }
}

void skip_stray_files(const DatasetRoot& root, std::vector<fs::path>& files, bool warns) {
  std::erase_if(files, is_job_marker);
  const bool has_records = std::ranges::any_of(files, holds_records);
  const auto skipped = take_files_if(files, [has_records](const fs::path& file) { return is_stray_file(file, has_records); });
  if (warns && !skipped.empty()) {
    warn_about("data", "{0}: skipping what does not look like data: {1}. To read every file, name '{0}/*'", root.name,
               some_file_names(root, skipped));
  }
  if (has_records) {
    reject_texts_beside_records(root, files);
  }
}

void skip_attachments(const DatasetRoot& root, std::vector<fs::path>& files) {
  if (std::ranges::none_of(files, holds_records)) {
    return;
  }
  const auto skipped = take_files_if(files, [&root](const fs::path& file) {
    return contains(kUnsupported, uncompressed_suffix(file)) && !has_record_format(file) &&
           split_of(file.lexically_relative(root.path)).empty();
  });
  if (!skipped.empty()) {
    warn_about("data", "{}: skipping files in formats that are not supported: {}", root.name, some_file_names(root, skipped));
  }
}

void reject_unsupported_files(const DatasetRoot& root, const std::vector<fs::path>& files) {
  std::set<std::string> unsupported;
  std::set<std::string> patterns;
  for (const fs::path& file : files) {
    if (is_unsupported_suffix(uncompressed_suffix(file))) {
      unsupported.insert(ending_of(file));
    } else {
      patterns.insert(pattern_of(root, file));
    }
  }
  constexpr std::size_t kShown = 5;
  if (!unsupported.empty() && !patterns.empty()) {
    const bool all = patterns.size() <= kShown;
    fail_usage("{}: this folder has {} files, which are not supported. Instead of the folder, name the files to read: '{}'{}",
               root.name, fmt::join(unsupported, ", "),
               fmt::join(patterns.begin(), all ? patterns.end() : std::next(patterns.begin(), kShown), ","),
               all ? "" : " and so on");
  }
}

std::vector<fs::path> take_files_if(std::vector<fs::path>& files, const std::function<bool(const fs::path&)>& is_taken) {
  const auto last = std::ranges::stable_partition(files, std::not_fn(is_taken));
  std::vector<fs::path> taken(last.begin(), last.end());
  files.erase(last.begin(), last.end());
  return taken;
}

}  // namespace rhea
