// Converts text to UTF-8 with the C library's iconv.
#pragma once

#include "rhea/data/files/byte_stream.h"

#include <string>

namespace rhea {

class Transcoder {
 public:
  explicit Transcoder(const char* encoding);

  // Appends to `utf8` and removes what was converted from `input`; an incomplete last character stays there. Returns false at an
  // invalid sequence.
  bool convert(std::string& input, std::string& utf8);

 private:
  std::unique_ptr<void, int (*)(void*)> descriptor_;
};

// Like open_byte_stream(), but converts a file that begins with a UTF-16 or UTF-32 byte order mark.
std::unique_ptr<ByteStream> open_utf8_stream(const std::filesystem::path& path);

}  // namespace rhea
