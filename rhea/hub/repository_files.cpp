#include "rhea/hub/repository_files.h"

#include "rhea/core/files.h"
#include "rhea/core/log.h"
#include "rhea/hub/checksum.h"

#include <algorithm>
#include <cctype>
#include <limits>
#include <nlohmann/json.hpp>
#include "rhea/core/json_text.h"

namespace rhea {
namespace {

namespace fs = std::filesystem;

constexpr std::int64_t kFormat = 1;
constexpr std::int64_t kLargest = std::numeric_limits<std::int64_t>::max() / 2;

// Names become paths in the cache: none may lead out of it.
bool stays_inside(std::string_view path) {
  for (;;) {
    const std::size_t slash = path.find('/');
    const std::string_view part = path.substr(0, slash);
    if (part.empty() || part == "." || part == ".." || part.find('\0') != std::string_view::npos) {
      return false;
    }
    if (slash == std::string_view::npos) {
      return true;
    }
    path.remove_prefix(slash + 1);
  }
}

void check(const RepositoryFile& file, const JsonView& entry) {
  if (!stays_inside(file.path)) {
    entry.refuse("{:?} cannot be the name of a file in a repository", file.path);
  }
  if (!is_checksum(file.etag())) {
    entry.refuse("{:?} is not the checksum of {:?}", file.etag(), file.path);
  }
}

}  // namespace

bool is_safe_name(std::string_view name) {
  const auto is_safe = [](unsigned char c) { return std::isalnum(c) != 0 || c == '-' || c == '_'; };
  return !name.empty() && std::all_of(name.begin(), name.end(), is_safe);
}

void append_listed_files(const JsonView& page, std::vector<RepositoryFile>& files) {
  for (const JsonView& entry : page.items()) {
    if (entry["type"].string() != "file") {
      continue;
    }
    RepositoryFile file;
    file.path = entry["path"].string();
    file.size = static_cast<std::uint64_t>(entry["size"].integer(0, kLargest));
    file.blob_id = entry["oid"].string();
    file.xet_hash = entry.string("xetHash", "");
    if (entry.has("lfs")) {
      file.sha256 = entry["lfs"]["oid"].string();
      file.size = static_cast<std::uint64_t>(entry["lfs"]["size"].integer(0, kLargest));
    }
    check(file, entry);
    files.push_back(std::move(file));
  }
}

std::optional<std::vector<RepositoryFile>> read_file_list(const fs::path& path) {
  if (!fs::exists(path)) {
    return std::nullopt;
  }
  try {
    const JsonFile list(path);
    if (list.top()["format_version"].integer(0, kLargest) != kFormat) {
      return std::nullopt;
    }
    std::vector<RepositoryFile> files;
    for (const auto& [name, entry] : list.top()["files"].fields()) {
      RepositoryFile file{.path = std::string(name), .blob_id = std::string(entry["blob_id"].string())};
      file.size = static_cast<std::uint64_t>(entry["size"].integer(0, kLargest));
      file.sha256 = entry.string("lfs_sha256", "");
      file.xet_hash = entry.string("xet_hash", "");
      check(file, entry);
      files.push_back(std::move(file));
    }
    return files;
  } catch (const Error& error) {
    log_warning("{}. The hub is asked for this list again", error.what());
    return std::nullopt;
  }
}

void write_file_list(const fs::path& path, const std::vector<RepositoryFile>& files) {
  nlohmann::ordered_json::object_t entries;
  entries.reserve(files.size());
  for (const RepositoryFile& file : files) {
    nlohmann::ordered_json entry = {{"size", file.size}, {"blob_id", file.blob_id}};
    if (!file.sha256.empty()) {
      entry["lfs_sha256"] = file.sha256;
      entry["lfs_size"] = file.size;
    }
    if (!file.xet_hash.empty()) {
      entry["xet_hash"] = file.xet_hash;
    }
    entries.emplace_back(file.path, std::move(entry));  // operator[] would search all earlier names
  }
  const nlohmann::ordered_json list = {{"format_version", kFormat}, {"files", std::move(entries)}};
  write_file_atomically(path, dump_json(list, /*indent=*/1));
}

}  // namespace rhea
