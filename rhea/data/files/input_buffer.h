// What has been read of a stream and not used yet.
#pragma once

#include "rhea/core/error.h"
#include "rhea/core/text.h"
#include "rhea/data/files/byte_stream.h"

#include <algorithm>
#include <cstdint>
#include <filesystem>
#include <string_view>
#include <vector>

namespace rhea {

// Text is UTF-8, with or without a byte order mark.
[[noreturn]] inline void reject_encoding(std::string_view place) {
  fail_usage(
      "{}: the text is not UTF-8. In Excel, save it as \"CSV UTF-8\" or .xlsx. Or convert it, naming its encoding (windows-1252 "
      "in Western Europe and America): iconv -f ENCODING -t utf-8 OLD > NEW",
      place);
}

// Returns the size of UTF-8's mark, if the file begins with it. Throws UsageError for the mark of another encoding.
inline std::size_t byte_order_mark_size(std::string_view beginning, const std::filesystem::path& path) {
  constexpr std::string_view kMark = "\xEF\xBB\xBF";
  const bool is_utf32 =
      beginning.starts_with(std::string_view("\xFF\xFE\0\0", 4)) || beginning.starts_with(std::string_view("\0\0\xFE\xFF", 4));
  if (is_utf32 || beginning.starts_with("\xFF\xFE") || beginning.starts_with("\xFE\xFF")) {
    fail_usage("{0}:1: the text is UTF-{1}, not UTF-8. Convert it: iconv -f utf-{1} -t utf-8 OLD > NEW", path.string(),
               is_utf32 ? 32 : 16);
  }
  return beginning.starts_with(kMark) ? kMark.size() : 0;
}

class InputBuffer {
 public:
  explicit InputBuffer(std::unique_ptr<ByteStream> stream) : stream_(std::move(stream)), buffer_(std::size_t{256} << 10) {}

  // Reads more if everything is used. False at the end of the stream.
  bool refill() {
    if (begin_ == end_) {
      begin_ = 0;
      end_ = stream_->read(buffer_);
      read_ += end_;
    }
    return end_ > begin_;
  }
  // False at the end of the stream, else rest() begins with something that is not white space.
  bool skip_space() {
    while (refill()) {
      const std::size_t found = rest().find_first_not_of(kSpaces);
      use(std::min(found, rest().size()));
      if (begin_ < end_) {
        return true;
      }
    }
    return false;
  }
  // Some programs put three such bytes before UTF-8.
  void skip_byte_order_mark(const std::filesystem::path& path) {
    if (refill()) {
      use(byte_order_mark_size(rest(), path));
    }
  }
  std::string_view rest() const { return {buffer_.data() + begin_, end_ - begin_}; }
  void use(std::size_t bytes) { begin_ += bytes; }
  std::uint64_t offset() const { return read_ - (end_ - begin_); }  // of rest() in the stream

 private:
  std::unique_ptr<ByteStream> stream_;
  std::vector<char> buffer_;
  std::size_t begin_ = 0, end_ = 0;
  std::uint64_t read_ = 0;
};

}  // namespace rhea
