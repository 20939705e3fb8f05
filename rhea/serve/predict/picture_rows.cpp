#include "rhea/serve/predict/picture_rows.h"

#include "rhea/core/log.h"
#include "rhea/core/pictures/picture_format.h"
#include "rhea/data/files/expand_pattern.h"
#include "rhea/data/files/git_ignore.h"
#include "rhea/data/files/unsupported_files.h"
#include "rhea/data/pictures/picture_records.h"
#include "rhea/data/sample_formats/column_map.h"
#include "rhea/serve/predict/trained_task.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <ranges>
#include <set>

namespace rhea {
namespace {

namespace fs = std::filesystem;

void add_files_within(const fs::path& path, std::set<fs::path>& files) {
  std::error_code error;
  if (!fs::is_directory(path, error)) {
    files.insert(path);
    return;
  }
  for (const fs::path& entry : fs::directory_iterator(path, error)) {
    const bool is_skipped = entry.filename().string().starts_with('.') || is_tooling_file(entry) || is_written_by_runs(entry);
    if (!is_skipped && !(fs::is_symlink(entry, error) && fs::is_directory(entry, error))) {
      add_files_within(entry, files);
    }
  }
}

std::set<fs::path> files_named_by(const std::string& path) {
  std::error_code error;
  std::set<fs::path> files;
  for (const fs::path& match : fs::exists(path, error) ? std::vector<fs::path>{path} : expand_pattern(path)) {
    add_files_within(match, files);
  }
  return files;
}

}  // namespace

// A corrupt picture is known by its suffix, so that its error says what it is.
std::vector<SourceFile> find_picture_files(const std::vector<std::string>& paths) {
  std::vector<SourceFile> pictures;
  for (const std::string& path : paths) {
    const std::set<fs::path> files = files_named_by(path);
    if (files.empty() || !std::ranges::all_of(files, [](const fs::path& file) {
          return ends_like_picture(file.string()) || is_picture_file(file);
        })) {
      return {};
    }
    std::vector<fs::path> listed(files.begin(), files.end());
    if (!fs::is_regular_file(path)) {
      remove_git_ignored(path, listed, /*warns=*/true);
    }
    for (const fs::path& file : listed) {
      pictures.push_back(
          {.path = file, .size = fs::file_size(file), .modified = fs::last_write_time(file).time_since_epoch().count()});
    }
  }
  return pictures;
}

void reject_skipped_pictures(const std::vector<std::string>& paths) {
  for (const std::string& path : paths) {
    const std::set<fs::path> files = fs::is_directory(path) ? files_named_by(path) : std::set<fs::path>();
    std::set<std::string> patterns;
    for (const fs::path& picture : files | std::views::filter(is_picture_file)) {
      patterns.insert((fs::path(path) / "**" / ("*" + picture.extension().string())).string());
    }
    const auto other = std::ranges::find_if_not(files, is_picture_file);
    if (!patterns.empty() && other != files.end() && std::ranges::none_of(files, is_image_folder_metadata)) {
      fail_usage("{} also has {}. To answer such files, name them. To answer the pictures, give {}", path,
                 other->filename().string(), shell_setting("dataset.path", fmt::to_string(fmt::join(patterns, ","))));
    }
  }
}

std::string column_of_picture_files(const TrainedTask& task) {
  const std::string first = task.picture_files.front().path.string();
  if (!task.takes_pictures) {
    fail_usage(
        "{} is a picture or other media, which this model cannot see. Name a file of prompts, or a model that was fine-tuned on "
        "pictures",
        first);
  }
  if (task.is_table() && task.table.inputs.size() > 1) {
    fail_usage("{} is a picture, but the model reads {:?}. Name a table with those columns", first,
               fmt::join(task.table.inputs, ", "));
  }
  if (task.is_table()) {
    return task.table.inputs.front();
  }
  log_warning(R"(each prompt is only a picture. To ask a question about it, name a table with the columns "image" and "prompt")");
  return "image";
}

}  // namespace rhea
