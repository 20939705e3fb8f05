#include "rhea/hub/gguf_preview.h"

#include "rhea/core/error.h"
#include "rhea/core/gguf.h"
#include "rhea/hub/download.h"

#include <algorithm>
#include <cstdlib>
#include <exception>
#include <fstream>

namespace rhea {
namespace {

namespace fs = std::filesystem;

// Ends the transfer from a server that ignores Range.
struct PrefixComplete : std::exception {};

// Extends `prefix` to the file's first `size` bytes.
void fetch_prefix(HubApi& api, const std::string& commit, const RepositoryFile& file, std::uint64_t size, std::string& prefix) {
  constexpr int kTries = 4;
  Retries retries(kTries);
  HttpRequest request = api.request_for(commit, file.path);
  request.receive = [&](std::uint64_t offset, std::string_view bytes) {
    if (prefix.size() >= size) {
      throw PrefixComplete();
    }
    if (offset <= prefix.size() && prefix.size() - offset < bytes.size()) {
      prefix += bytes.substr(prefix.size() - offset, size - prefix.size());
      retries.start_over();
    }
  };
  while (prefix.size() < size) {
    request.first_byte = prefix.size();
    request.bytes = size - prefix.size();
    HttpReply reply;
    try {
      reply = api.client().get(request);
    } catch (const PrefixComplete&) {
      return;
    }
    if (prefix.size() < size && !retries.wait(reply)) {
      fail_download(api, file, reply);
    }
  }
}

std::string fetch_gguf_header(HubApi& api, const std::string& commit, const std::string& name, const RepositoryFile& file) {
  constexpr std::uint64_t kFirstRequest = 1 << 20, kLargestHeader = 256 << 20;
  const std::string shown = name + "/" + file.path;
  std::string prefix;
  for (std::uint64_t size = kFirstRequest; size <= kLargestHeader; size *= 2) {
    fetch_prefix(api, commit, file, std::min(size, file.size), prefix);
    if (!is_partial_gguf_header(shown, prefix) || size >= file.size) {
      return prefix;
    }
  }
  fail("{}: the GGUF header is larger than {} MiB: the file is corrupt", shown, kLargestHeader >> 20);
}

// A temporary folder of sparse files.
class PreviewFolder {
 public:
  PreviewFolder() {
    std::error_code error;
    std::string pattern = (fs::temp_directory_path(error) / "rhea-gguf-XXXXXX").string();
    if (!error && mkdtemp(pattern.data()) != nullptr) {
      path_ = pattern;
    }
  }
  ~PreviewFolder() {
    std::error_code ignored;
    fs::remove_all(path_, ignored);
  }
  PreviewFolder(const PreviewFolder&) = delete;
  PreviewFolder& operator=(const PreviewFolder&) = delete;

  const fs::path& path() const { return path_; }

  // Returns false if the system has no usable temporary space.
  bool add(const RepositoryFile& file, const std::string& header) const {
    if (path_.empty()) {
      return false;
    }
    const fs::path copy = path_ / file.path;
    std::error_code error;
    fs::create_directories(copy.parent_path(), error);
    const bool is_written = std::ofstream(copy, std::ios::binary).write(header.data(), std::ssize(header)).flush().good();
    fs::resize_file(copy, file.size, error);
    return is_written && !error;
  }

 private:
  fs::path path_;
};

}  // namespace

void preview_gguf(HubApi& api, const std::string& commit, const std::string& name, const std::vector<RepositoryFile>& parts,
                  const std::function<void(const fs::path&)>& check) {
  const PreviewFolder folder;
  for (const RepositoryFile& part : parts) {
    if (!folder.add(part, fetch_gguf_header(api, commit, name, part))) {
      return;  // the same checks run when the downloaded model is opened
    }
  }
  try {
    const GgufFile model(folder.path() / parts.front().path);
    if (check) {
      check(model.name());
    }
  } catch (const Error& error) {
    std::string message = error.what();
    if (!message.starts_with(folder.path().string())) {
      throw;
    }
    throw Error(message.replace(0, folder.path().string().size(), name), error.status());
  }
}

}  // namespace rhea
