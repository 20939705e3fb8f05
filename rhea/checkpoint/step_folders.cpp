#include "rhea/checkpoint/step_folders.h"

#include "rhea/checkpoint/foreign/distributed_checkpoint.h"
#include "rhea/checkpoint/reader.h"
#include "rhea/checkpoint/write_folder.h"
#include "rhea/core/error.h"
#include "rhea/core/files.h"
#include "rhea/core/process/outcome.h"
#include "rhea/core/storage.h"
#include "rhea/core/text.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <system_error>
#include <tuple>

namespace rhea {
namespace {

namespace fs = std::filesystem;

constexpr std::string_view kPrefix = "step-";
constexpr std::size_t kMaxListed = 10;

}  // namespace

std::string step_folder_name(std::int64_t step) {
  return fmt::format("{}{}", kPrefix, step);
}

std::optional<std::int64_t> step_of(std::string_view name) {
  if (!name.starts_with(kPrefix)) {
    return std::nullopt;
  }
  const auto step = parse_number<std::int64_t>(name.substr(kPrefix.size()));
  return step && *step >= 0 && step_folder_name(*step) == name ? step : std::nullopt;  // not "step-007"
}

std::vector<std::int64_t> list_steps(const fs::path& folder) {
  std::vector<std::int64_t> steps;
  for (const std::string& name : names_in(folder)) {
    const auto step = step_of(name);
    if (step && file_type_of(folder / name) == fs::file_type::directory) {
      steps.push_back(*step);
    }
  }
  std::sort(steps.begin(), steps.end());
  return steps;
}

std::vector<std::int64_t> list_complete_steps(const fs::path& folder) {
  std::vector<std::int64_t> steps = list_steps(folder);
  std::erase_if(steps, [&](std::int64_t step) { return !why_incomplete(folder / step_folder_name(step)).empty(); });
  return steps;
}

void remove_old_checkpoints(const fs::path& folder, std::int64_t step, std::int64_t keep) {
  remove_leftovers(folder, [step](std::string_view name) {
    const auto other = step_of(name);
    return other && *other <= step;
  });
  if (keep == 0) {
    return;
  }
  try {
    std::vector<std::int64_t> steps = list_complete_steps(folder);
    std::erase_if(steps, [&](std::int64_t other) { return other > step; });
    steps.resize(steps.size() - std::min(steps.size(), static_cast<std::size_t>(keep)));
    for (const std::int64_t old : steps) {
      if (!path_exists(keep_marker(folder / step_folder_name(old)))) {
        remove_whole_folder(folder / step_folder_name(old));
      }
    }
  } catch (const Error& error) {
    warn_about("storage", "cannot remove old checkpoints: {}", error.what());
  }
}

fs::path keep_marker(const fs::path& step_folder) {
  return step_folder.string() + ".keep";
}

fs::path resolve_checkpoint(const fs::path& path, std::string_view folder_name) {
  if (file_type_of(path) != fs::file_type::directory) {
    std::error_code error;
    std::ignore = fs::status(path, error);
    fail_usage("{}: expected the folder of a run or of a checkpoint ({})", path.string(),
               error ? error.message() : "Not a directory");
  }
  if (path_exists(path / kIndexName)) {
    return path;
  }
  reject_distributed_checkpoint(path);
  std::string broken;
  for (const fs::path& folder : {path, path / folder_name}) {
    const std::vector<std::int64_t> steps = list_steps(folder);
    for (auto step = steps.rbegin(); step != steps.rend(); ++step) {
      const fs::path candidate = folder / step_folder_name(*step);
      const std::string reason = why_incomplete(candidate);
      if (reason.empty()) {
        return candidate;
      }
      reject_distributed_checkpoint(candidate);
      broken += fmt::format("; {} is broken ({})", candidate.filename().string(), reason);
    }
  }
  std::vector<std::string> entries = names_in(path);
  const std::string more = entries.size() > kMaxListed ? ", ..." : "";
  entries.resize(std::min(entries.size(), kMaxListed));
  fail_usage(
      "{}: no complete checkpoint found. Expected a checkpoint (a step-N folder with {}), a folder of checkpoints, or a run's "
      "folder (with {}/). Found: {}{}{}",
      path.string(), kIndexName, folder_name, entries.empty() ? "nothing" : fmt::to_string(fmt::join(entries, ", ")), more,
      broken);
}

}  // namespace rhea
