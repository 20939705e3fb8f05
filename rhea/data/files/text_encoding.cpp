#include "rhea/data/files/text_encoding.h"

#include "rhea/core/error.h"
#include "rhea/data/files/decode_stream.h"

#include <iconv.h>

#include <cerrno>
#include <cstdint>
#include <optional>

namespace rhea {
namespace {

iconv_t open_iconv(const char* encoding) {
  iconv_t descriptor = ::iconv_open("UTF-8", encoding);
  if (reinterpret_cast<std::intptr_t>(descriptor) == -1) {
    fail("this system's iconv cannot convert {}; save the file as UTF-8", encoding);
  }
  return descriptor;
}

const char* encoding_by_mark(std::string_view bytes) {
  if (bytes.starts_with(std::string_view("\xFF\xFE\0\0", 4)) || bytes.starts_with(std::string_view("\0\0\xFE\xFF", 4))) {
    return "UTF-32";
  }
  return bytes.starts_with("\xFF\xFE") || bytes.starts_with("\xFE\xFF") ? "UTF-16" : nullptr;
}

class Utf8Stream : public ByteStream {
 public:
  Utf8Stream(const std::filesystem::path& path, std::unique_ptr<ByteStream> source)
      : path_(path.string()), source_(std::move(source)) {
    read_source();
    encoding_ = encoding_by_mark(raw_);
    if (encoding_ == nullptr) {
      ready_.swap(raw_);
      return;
    }
    transcoder_.emplace(encoding_);
  }

  std::size_t read(std::span<char> out) override {
    if (!transcoder_ && ready_.empty()) {
      return source_->read(out);
    }
    for (bool more = true; more && ready_.empty();) {
      more = read_source();
      if (!transcoder_->convert(raw_, ready_) || (!more && !raw_.empty())) {
        fail("{}: the file has a {} byte order mark, but is truncated or corrupt", path_, encoding_);
      }
    }
    const std::size_t count = ready_.copy(out.data(), out.size());
    ready_.erase(0, count);
    return count;
  }

 private:
  bool read_source() {
    constexpr std::size_t kChunkBytes = std::size_t{256} << 10;
    const std::size_t kept = raw_.size();
    raw_.resize(kept + kChunkBytes);
    raw_.resize(kept + source_->read(std::span(raw_).subspan(kept)));
    return raw_.size() > kept;
  }

  std::string path_, raw_, ready_;
  std::unique_ptr<ByteStream> source_;
  const char* encoding_ = nullptr;
  std::optional<Transcoder> transcoder_;
};

}  // namespace

Transcoder::Transcoder(const char* encoding) : descriptor_(open_iconv(encoding), &::iconv_close) {}

bool Transcoder::convert(std::string& input, std::string& utf8) {
  std::size_t input_left = input.size(), output_left = 3 * input.size();  // a byte grows to at most three
  utf8.resize(utf8.size() + output_left);
  char* from = input.data();
  char* to = utf8.data() + utf8.size() - output_left;
  const bool is_valid =
      ::iconv(descriptor_.get(), &from, &input_left, &to, &output_left) != static_cast<std::size_t>(-1) || errno == EINVAL;
  utf8.resize(utf8.size() - output_left);
  input.erase(0, input.size() - input_left);
  return is_valid;
}

std::unique_ptr<ByteStream> open_utf8_stream(const std::filesystem::path& path) {
  return convert_stream_to_utf8(path, open_byte_stream(path));
}

std::unique_ptr<ByteStream> convert_stream_to_utf8(const std::filesystem::path& path, std::unique_ptr<ByteStream> text) {
  return std::make_unique<Utf8Stream>(path, std::move(text));
}

}  // namespace rhea
