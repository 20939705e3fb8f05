#include "rhea/data/files/byte_stream.h"

#include "rhea/core/error.h"
#include "rhea/core/storage.h"

#include <cerrno>
#include <cstdio>
#include <string>
#include <system_error>

namespace rhea {
namespace {

class PlainStream : public ByteStream {
 public:
  explicit PlainStream(const std::filesystem::path& path)
      : path_(path.string()), file_(std::fopen(path.c_str(), "rbe"), &std::fclose) {
    if (file_ == nullptr) {
      fail_to_be("opened", errno);
    }
  }

  std::size_t read(std::span<char> out) override {
    const std::size_t count = std::fread(out.data(), 1, out.size(), file_.get());
    if (std::ferror(file_.get()) != 0) {
      fail_to_be("read", errno);
    }
    return count;
  }

 private:
  [[noreturn]] void fail_to_be(std::string_view what, int code) const {
    fail_io(code, fmt::format("{}: cannot be {}: {}", path_, what, std::generic_category().message(code)));
  }

  std::string path_;
  std::unique_ptr<std::FILE, int (*)(std::FILE*)> file_;
};

}  // namespace

std::unique_ptr<ByteStream> open_plain_stream(const std::filesystem::path& path) {
  return std::make_unique<PlainStream>(path);
}

std::unique_ptr<ByteStream> open_byte_stream(const std::filesystem::path& path) {
  return is_compressed_suffix(path.extension().string()) ? decompress_stream(path, open_plain_stream(path))
                                                         : open_plain_stream(path);
}

}  // namespace rhea
