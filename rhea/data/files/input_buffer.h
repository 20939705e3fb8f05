// What has been read of a stream and not used yet.
#pragma once

#include "rhea/core/text.h"
#include "rhea/data/files/byte_stream.h"
#include "rhea/data/files/utf8_only.h"

#include <algorithm>
#include <cstdint>
#include <string_view>
#include <vector>

namespace rhea {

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
