#include "rhea/checkpoint/write_folder.h"

#include "rhea/checkpoint/index.h"
#include "rhea/core/error.h"
#include "rhea/core/files.h"
#include "rhea/core/host_name.h"
#include "rhea/core/process/outcome.h"
#include "rhea/core/storage.h"
#include "rhea/core/text.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <signal.h>
#include <stdio.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <climits>
#include <string>
#include <system_error>

namespace rhea {
namespace {

namespace fs = std::filesystem;

constexpr std::string_view kUnfinished = ".tmp-", kReplaced = ".replaced";

// Nothing in it has changed for an hour, by the file system's clock: those of the hosts may differ.
bool is_abandoned(const fs::path& unfinished) {
  constexpr auto kPatience = std::chrono::hours(1);
  std::error_code error;
  const auto now = fs::last_write_time(unfinished.parent_path(), error);  // a checkpoint was just put there
  auto newest = fs::last_write_time(unfinished, error);
  for (const std::string& name : names_in(unfinished)) {
    newest = std::max(newest, fs::last_write_time(unfinished / name, error));
  }
  return !error && now - newest > kPatience;
}

// True for NAME.tmp-HOST-PID that no living process is writing, where is_ours(NAME).
bool is_leftover(const fs::path& folder, std::string_view name, const std::function<bool(std::string_view)>& is_ours) {
  const std::size_t dot = name.rfind(kUnfinished);
  if (dot == std::string_view::npos || !is_ours(name.substr(0, dot))) {
    return false;
  }
  const std::string_view writer = name.substr(dot + kUnfinished.size());
  const std::size_t dash = writer.rfind('-');
  const pid_t id = parse_number<pid_t>(writer.substr(dash + 1)).value_or(0);
  if (id <= 0) {
    return false;
  }
  if (writer.substr(0, dash) != host_name()) {
    return is_abandoned(folder / name);
  }
  // Our own are leftovers too: this is called when nothing is being written.
  return id == getpid() || (kill(id, 0) != 0 && errno == ESRCH);
}

void move_into_place(const fs::path& finished, const fs::path& target) {
  try {
    rename_path(finished, target);
  } catch (const RenameError& error) {
    throw RenameError(fmt::format("{}. It is complete, and is kept under its temporary name", error.what()), error.code());
  }
}

void remove_folder(const fs::path& folder) {
  std::error_code error;
  fs::remove_all(folder, error);
  if (error) {
    warn_about("storage", "cannot remove {}: {}", folder.string(), error.message());
  }
}

// Where this process writes it.
std::string unfinished_name(std::string_view name) {
  return fmt::format("{}{}{}-{}", name, kUnfinished, host_name(), getpid());
}

// Absolute, and with a name at its end: "outputs/model/" is named "model".
fs::path full_path(const fs::path& target) {
  const fs::path place = fs::absolute(target).lexically_normal();
  return place.has_filename() ? place : place.parent_path();
}

// Failures are warnings.
void remove_leftovers_if(const fs::path& folder, const std::function<bool(const std::string& name)>& may_go) {
  try {
    for (const std::string& name : names_in(folder)) {
      if (may_go(name)) {
        remove_folder(folder / name);
      }
    }
  } catch (const Error& error) {
    warn_about("storage", "cannot remove unfinished files: {}", error.what());
  }
}

// Where to write `path`, in a folder that is there. Of earlier attempts, only a checkpoint that got as far as its index stays,
// because this attempt may fail.
fs::path make_place_beside(const fs::path& path) {
  const fs::path folder = path.parent_path();
  const std::string name = path.filename().string();
  make_folder(folder);
  remove_leftovers_if(folder, [&](const std::string& entry) {
    return is_leftover(folder, entry, [&](std::string_view other) { return other == name; }) &&
           !path_exists(folder / entry / kIndexName);
  });
  std::string unused = unfinished_name(name);
  while (path_exists(folder / unused)) {
    unused.insert(unused.rfind('-') + 1, "0");  // still the same pid
  }
  return folder / unused;
}

// For file systems that cannot exchange two folders.
void replace_in_two_steps(const fs::path& finished, const fs::path& target, const fs::path& old) {
  remove_folder(old);
  try {
    rename_path(target, old);
  } catch (const RenameError& error) {
    throw RenameError(fmt::format("{}. The new one is complete, and is kept as {}", error.what(), finished.string()),
                      error.code());
  }
  try {
    move_into_place(finished, target);
  } catch (const Error&) {
    std::error_code ignored;  // the first error is the one to tell
    fs::rename(old, target, ignored);
    throw;
  }
}

}  // namespace

fs::path begin_folder(const fs::path& target) {
  fs::path unfinished = make_place_beside(full_path(target));
  make_folder(unfinished);
  return unfinished;
}

void finish_folder(const fs::path& folder, const fs::path& target) {
  sync_folder(folder);
  replace_folder(folder, full_path(target));
}

void write_or_remove(const fs::path& unfinished, const std::function<void()>& write) {
  try {
    write();
  } catch (const RenameError&) {
    throw;  // it is complete, and may be the only copy
  } catch (...) {
    std::error_code ignored;  // the first error is the one to tell
    fs::remove_all(unfinished, ignored);
    throw;
  }
}

void write_folder(const fs::path& target, const std::function<void(const fs::path&)>& write) {
  fs::path unfinished;
  retry_storage([&] {
    unfinished = begin_folder(target);
    write_or_remove(unfinished, [&] { write(unfinished); });
  });
  finish_folder(unfinished, target);
}

void write_whole_file(const fs::path& target, const std::function<void(const fs::path&)>& write) {
  const fs::path path = full_path(target), unfinished = make_place_beside(path);
  write_or_remove(unfinished, [&] {
    retry_storage([&] { write(unfinished); });
    move_into_place(unfinished, path);
    sync_folder(path.parent_path());
  });
}

void replace_folder(const fs::path& finished, const fs::path& target, bool can_exchange) {
  fs::path old;
  if (!path_exists(target)) {
    move_into_place(finished, target);
  } else if (can_exchange && renameat2(AT_FDCWD, finished.c_str(), AT_FDCWD, target.c_str(), RENAME_EXCHANGE) == 0) {
    old = finished;
  } else {
    old = fs::path(target) += kReplaced;
    replace_in_two_steps(finished, target, old);
  }
  sync_folder(target.parent_path());
  if (!old.empty()) {
    remove_folder(old);
  }
}

void restore_replaced_folders(const fs::path& folder) {
  for (const std::string& name : names_in(folder)) {
    const fs::path old = folder / name, target = fs::path(old).replace_extension();
    if (old.extension() != kReplaced) {
      continue;
    }
    if (path_exists(target)) {
      remove_folder(old);
    } else {
      rename_path(old, target);
    }
  }
}

void remove_whole_folder(const fs::path& folder) {
  const fs::path doomed = folder.parent_path() / unfinished_name(folder.filename().string());
  try {
    rename_path(folder, doomed);
  } catch (const Error& error) {
    warn_about("storage", "cannot remove {}: {}", folder.string(), error.what());
    return;
  }
  remove_folder(doomed);
}

void remove_leftovers(const fs::path& folder, const std::function<bool(std::string_view)>& is_ours) {
  remove_leftovers_if(folder, [&](const std::string& name) { return is_leftover(folder, name, is_ours); });
}

}  // namespace rhea
