#include "rhea/eval/hosted/saved_replies.h"

#include "rhea/core/files.h"
#include "rhea/core/json_string.h"
#include "rhea/core/json_view.h"
#include "rhea/core/storage.h"

#include <fcntl.h>
#include <unistd.h>

#include <sstream>

namespace rhea {
namespace {

std::filesystem::path incomplete_mark_of(const std::filesystem::path& file) {
  return file.string() + ".incomplete";
}

}  // namespace

std::map<std::string, std::string> read_saved_replies(const std::filesystem::path& file) {
  std::map<std::string, std::string> replies;
  std::istringstream lines(file_type_of(file) == std::filesystem::file_type::regular ? read_file(file) : "");
  const std::string name = file.string();
  JsonParser parser;
  for (std::string line; std::getline(lines, line);) {
    try {
      const JsonView entry = parser.parse(name, line);
      replies[std::string(entry["key"].string())] = entry["body"].string();
    } catch (const Error&) {
      continue;  // a kill has cut the line short
    }
  }
  return replies;
}

void save_reply(const std::filesystem::path& file, const std::string& key, const std::string& body) {
  const std::string line = fmt::format("\n{{\"key\": \"{}\", \"body\": {}}}", key, json_string(body));
  retry_storage([&] {
    const Descriptor opened(::open(file.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0666));  // NOLINT(*-vararg)
    if (opened) {
      errno = ENOSPC;  // the reason for a short write
    }
    if (!opened || ::write(opened.get(), line.data(), line.size()) != std::ssize(line) || ::fsync(opened.get()) != 0) {
      const int code = errno;
      fail_io(code, fmt::format("cannot write {}: {}", file.string(), std::generic_category().message(code)));
    }
  });
}

bool are_replies_older(const std::filesystem::path& file, std::chrono::days age) {
  std::error_code error;
  const auto written = std::filesystem::last_write_time(file, error);
  return !error && written + age < std::filesystem::file_time_type::clock::now();
}

void mark_replies_incomplete(const std::filesystem::path& file) {
  if (file_type_of(file) != std::filesystem::file_type::regular) {
    write_file(file, "");  // it shows whose folder this is, even if no request has succeeded
  }
  write_file(incomplete_mark_of(file), "");
}

bool take_incomplete_mark(const std::filesystem::path& file) {
  std::error_code ignored;
  return std::filesystem::remove(incomplete_mark_of(file), ignored);
}

}  // namespace rhea
