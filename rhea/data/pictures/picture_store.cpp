#include "rhea/data/pictures/picture_store.h"

#include "rhea/core/failure.h"
#include "rhea/core/files.h"
#include "rhea/core/hash.h"
#include "rhea/core/printable.h"
#include "rhea/core/stop_signal.h"
#include "rhea/core/storage.h"
#include "rhea/data/pictures/media_references.h"
#include "rhea/data/pictures/picture_codec.h"
#include "rhea/hub/settings.h"
#include "rhea/tokenizers/text/base64.h"

#include <sys/stat.h>

#include <algorithm>
#include <ctime>

namespace rhea {
namespace {

namespace fs = std::filesystem;

constexpr std::uint64_t kMostPictureBytes = 256 << 20;
constexpr std::string_view kFileScheme = "file://";

struct FileStamp {
  std::string text = {};    // empty: there is no such file
  bool is_settled = false;  // a further write would change its times
};

FileStamp stamp_of_picture(const fs::path& path) {
  struct stat status{};
  if (::stat(path.c_str(), &status) != 0 || !S_ISREG(status.st_mode)) {
    return {};
  }
  const std::string facts =
      fmt::format("{} {} {} {}.{} {}.{}", path.string(), status.st_ino, status.st_size, status.st_mtim.tv_sec,
                  status.st_mtim.tv_nsec, status.st_ctim.tv_sec, status.st_ctim.tv_nsec);
  return {.text = fmt::format("{:016x}", xxh64(facts)), .is_settled = std::time(nullptr) > status.st_ctim.tv_sec + 2};
}

struct PictureEntry {
  Picture picture;
  std::string stamp;  // empty: the content is the picture itself, and not its path
  std::string content;
};

fs::path entry_path(std::uint64_t hash) {
  return picture_cache_folder() / fmt::format("index/{:015x}", hash);
}

std::string read_cached_text(const fs::path& path) {
  return path_exists(path) ? read_file(path) : "";
}

void write_cached_text(const fs::path& path, std::string_view text) {
  if (!path_exists(path.parent_path())) {
    require_writable_folder(path.parent_path(), "the cache of pictures, which XDG_CACHE_HOME moves");
    picture_cache_folder();  // closes it
  }
  write_file_atomically(path, text);
}

std::optional<PictureEntry> read_picture_entry(std::uint64_t hash) {
  const std::string text = read_cached_text(entry_path(hash));
  const std::size_t tag_end = text.find('\n');
  const std::size_t stamp_end = text.find('\n', tag_end + 1);
  const std::vector<Picture> pictures = pictures_in(std::string_view(text).substr(0, tag_end));
  if (stamp_end == std::string::npos || pictures.empty()) {
    return std::nullopt;
  }
  return PictureEntry{pictures.front(), text.substr(tag_end + 1, stamp_end - tag_end - 1), text.substr(stamp_end + 1)};
}

void write_picture_entry(const PictureEntry& entry) {
  write_cached_text(entry_path(entry.picture.hash), fmt::format("{}\n{}\n{}", entry.picture.tag(), entry.stamp, entry.content));
}

bool is_current(const PictureEntry& entry) {
  if (entry.stamp.empty()) {
    return hash_of_picture(entry.content) == entry.picture.hash;
  }
  return stamp_of_picture(entry.content).text == entry.stamp;
}

Picture store_inline_picture(const std::string& bytes) {
  if (const auto entry = read_picture_entry(hash_of_picture(bytes)); entry && is_current(*entry)) {
    return entry->picture;
  }
  const Picture picture = identify_picture(bytes);
  write_picture_entry({picture, "", bytes});
  return picture;
}

Picture identify_picture_file(const fs::path& path, const FileStamp& stamp) {
  const fs::path memo = picture_cache_folder() / "files" / stamp.text;
  if (const std::vector<Picture> known = pictures_in(read_cached_text(memo)); !known.empty()) {
    return known.front();
  }
  const std::string bytes = read_file(path, kMostPictureBytes);
  const auto entry = read_picture_entry(hash_of_picture(bytes));
  const Picture picture = entry ? entry->picture : identify_picture(bytes);
  if (stamp.is_settled) {
    write_cached_text(memo, picture.tag());
  }
  return picture;
}

Picture store_picture_file(const fs::path& path) {
  const FileStamp stamp = stamp_of_picture(path);
  const Picture picture = identify_picture_file(path, stamp);
  if (const auto entry = read_picture_entry(picture.hash); !entry || entry->stamp != stamp.text) {
    write_picture_entry({picture, stamp.text, path.string()});
  }
  return picture;
}

std::string path_of_picture(const Picture& picture) {
  const auto entry = read_picture_entry(picture.hash);
  return entry && !entry->stamp.empty() ? entry->content : "";
}

}  // namespace

fs::path picture_cache_folder() {
  fs::path folder = user_cache_folder() / "rhea/pictures";
  std::error_code is_missing;
  fs::permissions(folder, fs::perms::owner_all, is_missing);
  return folder;
}

// The Python package writes records into a folder of its own, and there names the directory that their paths start from.
fs::path root_of_pictures(const fs::path& folder) {
  std::string named = read_cached_text(folder / ".picture_root");
  if (!named.empty()) {
    return named;
  }
  return folder.empty() ? fs::current_path() : fs::absolute(folder);
}

fs::path picture_path(std::string name, const fs::path& folder) {
  name.erase(0, name.starts_with(kFileScheme) ? kFileScheme.size() : 0);
  std::ranges::replace(name, '\\', '/');
  const fs::path root = root_of_pictures(folder);
  const bool repeats_folder = name.starts_with(root.filename().string() + "/") && !path_exists(root / root.filename());
  return (repeats_folder ? root.parent_path() : root) / name;
}

fs::path find_picture_file(const std::string& name, const fs::path& folder) {
  if (!name.starts_with(kFileScheme) && name.find("://") != std::string::npos) {
    fail("Rhea fetches no URL. Download the picture, and name its file");
  }
  const fs::path path = picture_path(name, folder);
  if (stamp_of_picture(path).text.empty()) {
    fail("there is no file {}", shortened(path.string(), 300));
  }
  return fs::canonical(path);
}

std::optional<std::string> inline_picture_bytes(std::string_view reference) {
  if (reference.starts_with("data:")) {
    reference.remove_prefix(reference.find(',') + 1);
  } else if (!is_encoded_media(reference)) {
    return std::nullopt;
  }
  std::string digits(reference);
  std::erase_if(digits, [](char character) { return character == '\n' || character == '\r'; });
  std::optional<std::string> bytes = decode_base64(digits);
  if (!bytes) {
    fail("its base64 is truncated or corrupt");
  }
  return bytes;
}

Picture identify_picture(std::string_view bytes) {
  const Pixels pixels = picture_codec().decode(bytes);
  return {.hash = hash_of_picture(bytes), .width = pixels.width, .height = pixels.height};
}

Picture store_picture(std::string_view reference, const fs::path& folder) {
  throw_if_stop_requested();
  Picture picture;
  const std::optional<std::string> failure = failure_of([&] {
    const std::optional<std::string> bytes = inline_picture_bytes(reference);
    picture = bytes ? store_inline_picture(*bytes) : store_picture_file(find_picture_file(std::string(reference), folder));
  });
  if (failure) {
    fail("the picture {:?}: {}", elide_middle(reference, 100), *failure);
  }
  return picture;
}

std::string stored_picture_bytes(const Picture& picture) {
  const auto entry = read_picture_entry(picture.hash);
  if (!entry) {
    fail("{} is not in the cache {}. Name its file instead", picture.tag(), picture_cache_folder().string());
  }
  std::string bytes = entry->stamp.empty() ? entry->content : read_file(entry->content, kMostPictureBytes);
  if (hash_of_picture(bytes) != picture.hash) {
    fail("{} has changed since it was read. Run the command again", with_picture_paths(picture.tag()));
  }
  return bytes;
}

std::string with_picture_paths(std::string_view text) {
  return replace_pictures(text, [](const Picture& picture) {
    const std::string path = path_of_picture(picture);
    return path.empty() ? picture.tag() : path;
  });
}

std::string with_picture_names(std::string_view text) {
  return replace_pictures(text, [](const Picture& picture) {
    const fs::path path = path_of_picture(picture);
    return fmt::format("[{}]", path.empty() ? "picture" : path.filename().string());
  });
}

}  // namespace rhea
