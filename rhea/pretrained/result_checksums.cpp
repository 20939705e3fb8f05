#include "rhea/pretrained/result_checksums.h"

#include "rhea/checkpoint/step_folders.h"
#include "rhea/core/error.h"
#include "rhea/core/failure.h"
#include "rhea/core/files.h"
#include "rhea/core/hash.h"
#include "rhea/core/json_view.h"
#include "rhea/core/log.h"
#include "rhea/core/shell_word.h"
#include "rhea/core/storage.h"
#include "rhea/core/text.h"
#include "rhea/metrics/own_scores.h"
#include "rhea/pretrained/added_parameters.h"
#include "rhea/pretrained/result_step.h"

#include <algorithm>
#include <array>
#include <map>
#include <optional>
#include <sstream>

namespace rhea {
namespace {

namespace fs = std::filesystem;

constexpr std::array kResultsWithWeights = {kAdapterName, "adapter.gguf", kModelName, kAddedParametersName};

constexpr std::array kRecordsOfResults = {kResultName, kChecksumsName, "eval/results.json", "eval/examples.jsonl"};

std::string checksum_of_result(const fs::path& file) {
  std::uint64_t digest = 0;
  retry_storage([&] {
    Xxh64 hash;
    read_blocks(file, /*block_bytes=*/1 << 18, [&hash](std::string_view block) { hash.update(block.data(), block.size()); });
    digest = hash.digest();
  });
  return fmt::format("{:016x}", digest);
}

fs::path damaged_record_of(const fs::path& run) {
  return run / fmt::format("{}.damaged", kResultName);
}

struct ResultChecksums {
  std::map<std::string, std::string> by_name = {};
  bool is_malformed = false;
};

// An earlier release replaces the results without updating the checksums, and then does not list them.
bool lists_checksums(const ResultRecord& record) {
  return std::ranges::count(record.files, kChecksumsName) > 0;
}

ResultChecksums read_result_checksums(const fs::path& run) {
  constexpr std::size_t kDigits = 16;
  ResultRecord record;
  const auto read_record = [&] { record = read_result_record(run).value_or(ResultRecord()); };
  if (!path_exists(run / kChecksumsName) || failure_of(read_record) || !lists_checksums(record)) {
    return {};
  }
  ResultChecksums checksums;
  std::istringstream lines(read_file(run / kChecksumsName));
  for (std::string line; std::getline(lines >> std::ws, line);) {
    const std::string name(trimmed(std::string_view(line).substr(std::min(kDigits, line.size()))));
    const bool is_inside = name.find("..") == std::string::npos && fs::path(name).is_relative();
    if (is_inside && std::ranges::count(record.files, name) > 0) {
      checksums.by_name[name] = line.substr(0, kDigits);
    } else {
      checksums.is_malformed = true;
    }
  }
  checksums.is_malformed = checksums.is_malformed || checksums.by_name.empty();
  return checksums;
}

bool is_result_file(const fs::path& path) {
  return file_type_of(path) == fs::file_type::regular;
}

// Returns the existing files whose names begin with `prefix` and whose checksums differ.
std::vector<std::string> changed_results(const fs::path& run, const ResultChecksums& checksums, std::string_view prefix = "") {
  std::vector<std::string> changed;
  for (const auto& [name, checksum] : checksums.by_name) {
    const fs::path file = own_scores_path(run, name);
    if (name.starts_with(prefix) && is_result_file(file) && checksum_of_result(file) != checksum) {
      changed.push_back(name);
    }
  }
  return changed;
}

// Adds the file `name` of the run, or the files below that folder.
void add_result_files(const fs::path& run, const std::string& name, std::vector<std::string>& files) {
  if (is_result_file(run / name)) {
    files.push_back(name);
    return;
  }
  for (const std::string& entry : names_in(run / name)) {
    add_result_files(run, fmt::format("{}/{}", name, entry), files);
  }
}

std::vector<std::string> results_to_back_up(const fs::path& run) {
  const std::optional<ResultRecord> record = read_result_record(run);
  if (record ? record->is_being_replaced : !path_exists(damaged_record_of(run))) {
    return {};  // there are none, or the attempt that began to replace them has made the backup
  }
  std::vector<std::string> names;
  for (const char* result : kResultsWithWeights) {
    const auto is_part = [result](const std::string& name) { return name.starts_with(result); };
    if (!record || record->is_of_earlier_release() || std::ranges::any_of(record->files, is_part)) {  // model/ may be the user's
      add_result_files(run, result, names);
    }
  }
  for (const char* name : kRecordsOfResults) {
    add_result_files(run, name, names);
  }
  return names;
}

// Results are replaced by renaming, so a link keeps the old contents and takes no space.
void link_or_copy_result(const fs::path& from, const fs::path& to) {
  make_folder(to.parent_path());
  std::error_code error;
  fs::create_hard_link(fs::canonical(from), to, error);
  if (error) {
    copy_contents(from, to);
  }
}

bool is_equal_result(const fs::path& kept, const fs::path& current) {
  return is_result_file(current) && checksum_of_result(kept) == checksum_of_result(current);
}

// Removes the folders that this empties too. What stays only takes space.
void drop_from_backup(const fs::path& backup, const std::string& name) {
  std::error_code ignored;
  for (fs::path path = backup / name; fs::remove(path, ignored) && path != backup;) {
    path = path.parent_path();
  }
}

// Tells whether a changed file can be the work of a text editor.
bool looks_edited(const fs::path& file) {
  if (file.extension() == ".json") {
    return !failure_of([&file] { const JsonFile json(file); });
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
    if (name != kChecksumsName && is_result_file(run / name)) {
      lines += fmt::format("{}  {}\n", checksum_of_result(run / name), name);
    }
  }
  write_file_atomically(run / kChecksumsName, lines);
}

bool has_damaged_results(const fs::path& run) {
  const ResultChecksums checksums = read_result_checksums(run);
  const auto is_edited = [&run](const std::string& name) { return looks_edited(run / name); };
  return checksums.is_malformed || !std::ranges::all_of(changed_results(run, checksums), is_edited);
}

void verify_results(const fs::path& folder) {
  if (!path_exists(folder / ".." / kChecksumsName)) {
    return;
  }
  const fs::path place = fs::canonical(folder);
  const fs::path run = place.parent_path();
  const std::string list = (run / kChecksumsName).string();
  const ResultChecksums checksums = read_result_checksums(run);
  if (checksums.is_malformed) {
    fail("{} is damaged, so the model cannot be verified. To write both again: rhea resume {}", list, shell_word(run.string()));
  }
  for (const std::string& name : changed_results(run, checksums, place.filename().string() + "/")) {
    if (!looks_edited(run / name)) {
      fail(
          "{} is damaged or was replaced: its checksum differs. To restore it: rhea resume {}. To keep it, delete its line in {}",
          (run / name).string(), shell_word(run.string()), list);
    }
    log_info("{} has changed since the run wrote it", (run / name).string());
  }
}

void require_replaceable_model(const fs::path& run) {
  const fs::path model = run / kModelName;
  if (path_exists(keep_marker(model)) && path_exists(model)) {
    fail_usage(
        "{} is the base of another run's adapter, and other weights would replace it. Start a new run from it with "
        "model.path={}, or delete {} if you no longer need that adapter",
        model.string(), run.string(), keep_marker(model).string());
  }
}

fs::path back_up_results(const fs::path& run) {
  fs::path backup = run / "earlier-1";
  for (int number = 2; path_exists(backup); ++number) {
    backup = run / fmt::format("earlier-{}", number);
  }
  for (const std::string& name : results_to_back_up(run)) {
    link_or_copy_result(run / name, backup / name);
  }
  if (path_exists(run / kEndedScoresName) && path_exists(backup)) {
    make_folder(backup / "eval");
    rename_path(run / kEndedScoresName, backup / "eval/results.json");
  }
  return backup;
}

void settle_backup(const fs::path& run, const fs::path& backup, bool (*is_own_card)(const fs::path&)) {
  std::vector<std::string> names;
  for (const char* result : kResultsWithWeights) {
    add_result_files(backup, result, names);
  }
  const auto has_other_weights = [&](const std::string& name) {
    return name.ends_with(".safetensors") && !is_equal_result(backup / name, run / name);
  };
  if (std::ranges::any_of(names, has_other_weights)) {
    log_info("the earlier result is now in {}", backup.string());
    return;
  }
  const ResultChecksums checksums = read_result_checksums(backup);
  for (const std::string& name : names) {
    const fs::path file = backup / name;
    const bool is_as_written = checksums.by_name.contains(name) && checksums.by_name.at(name) == checksum_of_result(file);
    if (is_as_written || is_equal_result(file, run / name) || (file.filename() == "README.md" && is_own_card(file))) {
      drop_from_backup(backup, name);
    }
  }
  for (const char* name : kRecordsOfResults) {
    drop_from_backup(backup, name);
  }
  if (path_exists(backup)) {
    log_warning("the earlier results had files that were damaged, edited or added. They are now in {}", backup.string());
  }
}

void set_aside_damaged_record(const fs::path& run) {
  if (failure_of([&run] { read_result_record(run); })) {
    rename_path(run / kResultName, damaged_record_of(run));
    log_warning("{} is damaged, so the results are written again", (run / kResultName).string());
  }
}

}  // namespace rhea
