// Reads records in the encoding that Excel and PowerShell write on Western European and American systems.
#include "rhea/core/utf8.h"
#include "rhea/data/files/text_encoding.h"
#include "rhea/data/readers/record_formats.h"

#include <algorithm>
#include <optional>

namespace rhea {
namespace {

bool is_high_byte(char byte) {
  return static_cast<unsigned char>(byte) >= 0x80;
}

// Western text has isolated accents. Whole words of high bytes are Cyrillic, Greek, Chinese or the like in another code page.
bool has_high_byte_word(std::string_view text) {
  constexpr int kWordBytes = 4;
  int run = 0;
  for (const char byte : text) {
    run = static_cast<unsigned char>(byte) > 0xA0 ? run + 1 : 0;
    if (run == kWordBytes) {
      return true;
    }
  }
  return false;
}

class Windows1252Fallback : public RecordReader {
 public:
  explicit Windows1252Fallback(std::unique_ptr<RecordReader> records) : records_(std::move(records)) {}

  bool next(std::string& json) override {
    if (!records_->next(json)) {
      return false;
    }
    const std::size_t valid = valid_utf8_prefix(json);
    if (first_utf8_.empty() && std::ranges::any_of(std::string_view(json).substr(0, valid), is_high_byte)) {
      first_utf8_ = place();
    }
    if (valid < json.size()) {
      convert(json);
    }
    if (!first_utf8_.empty() && !first_converted_.empty()) {
      fail("{}: not valid UTF-8, although {} has UTF-8 text: the file mixes encodings or is corrupt. Save all of it as UTF-8",
           first_converted_, first_utf8_);
    }
    return true;
  }

  std::string place() const override { return records_->place(); }

  std::vector<std::string> warnings() const override {
    std::vector<std::string> all = records_->warnings();
    if (!first_converted_.empty()) {
      all.push_back(
          fmt::format("{}: not UTF-8, so the file is read as Windows-1252 (cp1252). If accents look wrong, save it as UTF-8",
                      first_converted_));
    }
    return all;
  }

 private:
  void convert(std::string& json) {
    if (!transcoder_) {
      transcoder_.emplace("WINDOWS-1252");
      first_converted_ = place();
    }
    std::string utf8;
    if (has_high_byte_word(json) || !transcoder_->convert(json, utf8)) {
      fail("{}: the text is neither UTF-8 nor Windows-1252. Save the file as UTF-8, or convert it: iconv -f ENCODING -t utf-8",
           place());
    }
    json = std::move(utf8);
  }

  std::unique_ptr<RecordReader> records_;
  std::optional<Transcoder> transcoder_;
  std::string first_utf8_, first_converted_;  // places
};

}  // namespace

std::unique_ptr<RecordReader> with_windows_1252_fallback(std::unique_ptr<RecordReader> records) {
  return std::make_unique<Windows1252Fallback>(std::move(records));
}

}  // namespace rhea
