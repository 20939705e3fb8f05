#include "cli/own_recipe/program_inputs.h"

#include "rhea/core/error.h"
#include "rhea/core/files.h"
#include "rhea/core/hash.h"

#include <sys/stat.h>

#include <algorithm>
#include <compare>
#include <fstream>
#include <optional>
#include <set>
#include <sstream>

namespace rhea::cli {
namespace {

namespace fs = std::filesystem;

// Lines of the list: "read SIZE TIME CHECKSUM PATH" and "absent PATH".
constexpr std::string_view kRead = "read", kAbsent = "absent";
constexpr std::uint64_t kUnknown = 0;  // a checksum that no file has

std::uint64_t checksum(std::string_view bytes) {
  const std::uint64_t hash = xxh64(bytes);
  return hash == kUnknown ? 1 : hash;
}

std::int64_t nanoseconds(const timespec& time) {
  return std::int64_t{time.tv_sec} * 1'000'000'000 + time.tv_nsec;
}

struct ReadFile {
  std::int64_t size = 0, time = 0;
  std::uint64_t checksum = kUnknown;
};

bool is_unchanged(const std::string& path, const ReadFile& before) {
  struct stat status{};
  if (before.checksum == kUnknown || stat(path.c_str(), &status) != 0 || status.st_size != before.size) {
    return false;
  }
  // The same bytes written again (git checkout there and back) are not a change.
  return nanoseconds(status.st_ctim) == before.time || checksum(read_file(path)) == before.checksum;
}

std::string read_line(const fs::path& file, std::string_view content, std::int64_t build_began) {
  const std::int64_t time = time_of_change(file);
  return fmt::format("{} {} {} {} {}\n", kRead, content.size(), time, time > build_began ? kUnknown : checksum(content),
                     file.string());
}

struct Include {
  std::string name;
  bool quoted = false;  // "name" rather than <name>
  bool next = false;    // #include_next: not the first that is found
  auto operator<=>(const Include&) const = default;
};

// What #include, #include_next and __has_include name, even in comments: that only costs a stat.
std::set<Include> includes_in(std::string_view text) {
  constexpr std::string_view kWord = "include", kNext = "_next";
  std::set<Include> found;
  for (auto at = text.find(kWord); at != std::string_view::npos; at = text.find(kWord, at)) {
    at += kWord.size();
    const bool next = text.substr(at).starts_with(kNext);
    const auto open = text.find_first_not_of(" \t(", at + (next ? kNext.size() : 0));
    if (open == std::string_view::npos || (text[open] != '<' && text[open] != '"')) {
      continue;
    }
    const bool quoted = text[open] == '"';
    const auto close = text.find_first_of(quoted ? "\"\n" : ">\n", open + 1);
    if (close != std::string_view::npos && text[close] != '\n' && close > open + 1) {
      found.insert({std::string(text.substr(open + 1, close - open - 1)), quoted, next});
    }
  }
  return found;
}

// The first part of folder/name that does not exist: it must appear before the file can. Nothing if the file exists.
std::optional<std::string> absent_part(const fs::path& folder, const fs::path& name) {
  fs::path path = folder;
  for (const fs::path& part : name) {
    path /= part;
    if (time_of_change(path) < 0) {
      return path.string();
    }
  }
  return std::nullopt;
}

// Adds the places where the compiler looks before it finds the file; all of them if it finds none (__has_include).
void add_absent(const Include& include, const std::vector<fs::path>& folders, std::set<std::string>& absent) {
  for (const fs::path& folder : folders) {
    if (auto part = absent_part(folder, include.name)) {
      absent.insert(std::move(*part));
    } else if (!include.next) {
      return;
    }
  }
}

}  // namespace

bool inputs_are_unchanged(const fs::path& list) {
  std::ifstream lines(list);
  bool has_lines = false;
  for (std::string kind, path; lines >> kind; has_lines = true) {
    ReadFile file;
    if (kind == kRead) {
      lines >> file.size >> file.time >> file.checksum;
    }
    lines.get();  // the space
    std::getline(lines, path);
    if (kind == kRead ? !is_unchanged(path, file) : time_of_change(path) >= 0) {
      return false;
    }
  }
  return has_lines;
}

std::int64_t time_of_change(const fs::path& file) {
  struct stat status{};
  return stat(file.c_str(), &status) == 0 ? nanoseconds(status.st_ctim) : -1;
}

std::string list_inputs(const ProgramInputs& inputs) {
  std::string list = read_line(inputs.library, read_file(inputs.library), inputs.build_began);
  std::set<Include> seen;
  std::set<std::string> absent;
  for (const fs::path& file : inputs.sources) {
    const std::string text = read_file(file);
    list += read_line(file, text, inputs.build_began);
    for (const Include& include : includes_in(text)) {
      if (include.quoted) {  // the including file's own folder comes first
        std::vector<fs::path> folders = {file.parent_path()};
        folders.insert(folders.end(), inputs.include_folders.begin(), inputs.include_folders.end());
        add_absent(include, folders, absent);
      } else if (seen.insert(include).second) {
        add_absent(include, inputs.include_folders, absent);
      }
    }
  }
  for (const std::string& path : absent) {
    list += fmt::format("{} {}\n", kAbsent, path);
  }
  return list;
}

std::vector<fs::path> read_dependencies(std::string_view text) {
  std::vector<fs::path> files;
  std::string word;
  const auto end_word = [&] {
    if (!word.empty()) {
      files.emplace_back(fs::absolute(word));
      word.clear();
    }
  };
  const auto colon = text.find(": ");
  for (std::size_t i = colon == std::string_view::npos ? text.size() : colon + 2; i < text.size(); ++i) {
    const char c = text[i], next = i + 1 < text.size() ? text[i + 1] : '\0';
    if (c == '\\' && next == '\n') {
      end_word();
      ++i;
    } else if ((c == '\\' && (next == ' ' || next == '#')) || (c == '$' && next == '$')) {
      word += next;
      ++i;
    } else if (c == ' ' || c == '\n') {
      end_word();
    } else {
      word += c;
    }
  }
  end_word();
  return files;
}

std::vector<fs::path> read_include_folders(const std::string& text) {
  std::vector<fs::path> folders;
  std::istringstream lines(text);
  bool is_listed = false;
  for (std::string line; std::getline(lines, line);) {
    if (!line.starts_with(' ')) {
      is_listed = line.starts_with("#include ");
    } else if (is_listed) {
      folders.emplace_back(fs::absolute(line.substr(1)));
    }
  }
  return folders;
}

}  // namespace rhea::cli
