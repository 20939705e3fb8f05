#include "rhea/pretrained/result_checksums.h"

#include "rhea/core/files.h"
#include "rhea/core/hash.h"
#include "rhea/core/json_view.h"
#include "rhea/core/log.h"
#include "rhea/core/storage.h"
#include "rhea/pretrained/result_step.h"

#include <algorithm>
#include <sstream>

namespace rhea {
namespace {

namespace fs = std::filesystem;

std::string checksum_of_result(const fs::path& file) {
  std::uint64_t digest = 0;
  retry_storage([&] {
    Xxh64 hash;
    read_blocks(file, /*block_bytes=*/1 << 18, [&hash](std::string_view block) { hash.update(block.data(), block.size()); });
    digest = hash.digest();
  });
  return fmt::format("{:016x}", digest);
}

// Returns whether `parse` accepts its file.
bool parses_as_result(const std::function<void()>& parse) {
  try {
    parse();
    return true;
  } catch (const StorageError&) {
    throw;
  } catch (const Error&) {
    return false;
  }
}

// Returns the existing files whose names begin with `prefix` and whose checksums differ.
std::vector<std::string> changed_results(const fs::path& run, std::string_view prefix = "") {
  std::vector<std::string> listed;
  const auto read_list = [&] { listed = read_result_record(run).value_or(ResultRecord()).files; };
  // An earlier release replaces the results without updating the checksums, and then does not list them.
  if (!path_exists(run / kChecksumsName) || !parses_as_result(read_list) || std::ranges::count(listed, kChecksumsName) == 0) {
    return {};
  }
  std::vector<std::string> changed;
  std::istringstream lines(read_file(run / kChecksumsName));
  for (std::string checksum, name; std::getline(lines >> checksum >> std::ws, name);) {
    const bool is_wanted = name.starts_with(prefix) && name.find("..") == std::string::npos && fs::path(name).is_relative();
    if (is_wanted && file_type_of(run / name) == fs::file_type::regular && checksum_of_result(run / name) != checksum) {
      changed.push_back(name);
    }
  }
  return changed;
}

// Tells whether a changed file can be the work of a text editor.
bool looks_edited(const fs::path& file) {
  if (file.extension() == ".json") {
    return parses_as_result([&file] { const JsonFile json(file); });
  }
  if (file.extension() != ".jinja" && file.extension() != ".txt") {
    return false;
  }
  const std::string text = read_file(file);
  return !text.empty() && text.find('\0') == std::string::npos;
}

}  // namespace

void write_result_checksums(const fs::path& run) {
  const ResultRecord record = read_result_record(run).value_or(ResultRecord());
  std::string lines;
  for (const std::string& name : record.files) {
    if (name != kChecksumsName && file_type_of(run / name) == fs::file_type::regular) {
      lines += fmt::format("{}  {}\n", checksum_of_result(run / name), name);
    }
  }
  write_file_atomically(run / kChecksumsName, lines);
}

bool has_damaged_results(const fs::path& run) {
  if (path_exists(run / kChecksumsName) && fs::is_empty(run / kChecksumsName)) {
    return true;
  }
  return !std::ranges::all_of(changed_results(run), [&run](const std::string& name) { return looks_edited(run / name); });
}

void report_changed_results(const fs::path& folder) {
  if (!path_exists(folder / ".." / kChecksumsName)) {
    return;
  }
  const fs::path place = fs::canonical(folder);
  const fs::path run = place.parent_path();
  for (const std::string& name : changed_results(run, place.filename().string() + "/")) {
    if (looks_edited(run / name)) {
      log_info("{} has changed since the run wrote it", (run / name).string());
      continue;
    }
    log_warning(
        "{} is damaged or was replaced: its checksum differs. To restore it: rhea resume {}. To keep it, delete its line in {}",
        (run / name).string(), run.string(), kChecksumsName);
  }
}

void back_up_changed_results(const fs::path& run) {
  fs::path backup = run / "changed-1";
  for (int number = 2; path_exists(backup); ++number) {
    backup = run / fmt::format("changed-{}", number);
  }
  for (const std::string& name : changed_results(run)) {
    make_folder((backup / name).parent_path());
    copy_contents(run / name, backup / name);
    log_warning("{} was damaged or edited, and is written again. The changed file is now in {}", (run / name).string(),
                backup.string());
  }
  retry_storage([&run] { fs::remove(run / kChecksumsName); });
}

void set_aside_damaged_record(const fs::path& run) {
  if (!parses_as_result([&run] { read_result_record(run); })) {
    rename_path(run / kResultName, run / fmt::format("{}.damaged", kResultName));
    log_warning("{} is damaged, so the results are written again", (run / kResultName).string());
  }
}

}  // namespace rhea
