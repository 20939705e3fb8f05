#include "rhea/checkpoint/unrenamed.h"

#include "rhea/checkpoint/reader.h"
#include "rhea/checkpoint/step_folders.h"
#include "rhea/checkpoint/write_folder.h"
#include "rhea/core/files.h"
#include "rhea/core/log.h"
#include "rhea/core/storage.h"

#include <cstring>

namespace rhea {
namespace {

namespace fs = std::filesystem;

struct UnrenamedCheckpoint {
  std::int64_t step = -1;  // -1: there is none
  fs::path path = {};
};

// Returns N for step-N.tmp-*, and else -1.
std::int64_t step_of_unrenamed(std::string_view name) {
  const std::size_t suffix = name.find(".tmp-");
  return suffix == std::string_view::npos ? -1 : step_of(name.substr(0, suffix)).value_or(-1);
}

UnrenamedCheckpoint newest_unrenamed(const fs::path& folder) {
  UnrenamedCheckpoint newest;
  for (const std::string& name : names_in(folder)) {
    const std::int64_t step = step_of_unrenamed(name);
    if (step > newest.step && why_incomplete(folder / name).empty()) {
      newest = {.step = step, .path = folder / name};
    }
  }
  return newest;
}

// After a rollback, such a copy would be the newest checkpoint and bring the abandoned steps back.
void remove_superseded_copies(const fs::path& folder) {
  const std::vector<std::int64_t> complete = list_complete_steps(folder);
  for (const std::string& name : names_in(folder)) {
    const std::int64_t step = step_of_unrenamed(name);
    if (step >= 0 && !complete.empty() && step <= complete.back()) {
      retry_storage([&] { fs::remove_all(folder / name); });
    }
  }
}

}  // namespace

void recover_unrenamed_checkpoint(const fs::path& folder) {
  const UnrenamedCheckpoint newest = newest_unrenamed(folder);
  if (newest.step < 0) {
    return;
  }
  const std::vector<std::int64_t> steps = list_steps(folder);
  if (steps.empty() || newest.step > steps.back()) {
    finish_folder(newest.path, folder / step_folder_name(newest.step));
    log_info("recovered the checkpoint of step {} from {}", newest.step, newest.path.string());
  }
  remove_superseded_copies(folder);
}

void remove_older_unrenamed_checkpoints(const fs::path& folder) {
  const std::int64_t newest = newest_unrenamed(folder).step;
  remove_leftovers(folder, [newest](std::string_view name) { return step_of(name).value_or(newest) < newest; });
}

void require_folder_renames(const fs::path& folder) {
  const fs::path probe = begin_folder(folder / ".probe");
  std::error_code ignored;  // the next probe removes what is left
  try {
    make_folder(probe / "old" / "entry");  // some mounts rename only empty folders
    rename_path(probe / "old", probe / "new");
  } catch (const RenameError& error) {
    fs::remove_all(probe, ignored);
    fail(
        "{}: cannot rename a folder here ({}), so the run could not save its weights. Choose another job.dump_folder; see "
        "docs/checkpoint_format.md#storage",
        folder.string(), std::strerror(error.code()));
  }
  fs::remove_all(probe, ignored);
}

}  // namespace rhea
