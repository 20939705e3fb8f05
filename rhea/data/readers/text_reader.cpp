// Documents of a text file: the whole file, or what lies between the matches of dataset.document_start.
//
// A long document is read in parts, split before a space between two ASCII words, where common tokenizers split too. Without such
// a place, as in Chinese, it is split before a line or a character, and one token there may differ.
#include "rhea/core/error.h"
#include "rhea/core/utf8.h"
#include "rhea/data/files/byte_stream.h"
#include "rhea/data/files/input_buffer.h"
#include "rhea/data/files/unsupported_files.h"
#include "rhea/data/readers/document_reader.h"
#include "rhea/tokenizers/text/regex.h"

#include <algorithm>
#include <cctype>
#include <optional>
#include <utility>

namespace rhea {
namespace {

// Bytes that are not UTF-8 become ASCII's SUBSTITUTE, which is neither a letter nor a space.
void replace_invalid(std::string_view text, std::string& readable) {
  constexpr char kReplacement = '\x1A';
  readable.clear();
  for_each_utf8_run(text, [&](std::string_view run, bool valid) {
    if (valid) {
      readable += run;
    } else {
      readable.append(run.size(), kReplacement);
    }
  });
}

// As git tells binary files from text: by a zero byte near the beginning.
void check_is_text(std::string_view beginning, const std::string& path) {
  constexpr std::size_t kLooked = 8000;
  if (const std::size_t zero = beginning.substr(0, kLooked).find('\0'); zero != std::string_view::npos) {
    if (is_media_file(path)) {
      fail_usage("{}: not text. To fine-tune on pictures, list them in a table with their responses (docs/finetuning.md)", path);
    }
    const std::string suffix = std::filesystem::path(path).extension().string();
    fail_usage(
        "{}: not text: byte {} is zero. {}. If it is UTF-16 text, convert it first (iconv -f utf-16 -t utf-8). To leave this "
        "file out, name the other files or a pattern like folder/*.txt instead of the folder",
        path, zero,
        suffix.empty() ? "A file without a known ending is read as text"
                       : fmt::format("Files ending in {} are read as text", suffix));
  }
}

// Old texts and crawls have some broken characters: they are counted while the text is tokenised. But where most characters
// beyond ASCII are broken, and one in a thousand of all, the text is in another encoding, and a model would learn the garbage.
void check_is_utf8(std::string_view beginning, const std::string& path) {
  constexpr std::size_t kLeast = 4;  // a cut character has up to three bytes
  constexpr std::size_t kBytesForEach = 1000;
  if (valid_utf8_prefix(beginning) == beginning.size()) {
    return;
  }
  std::size_t broken = 0, sound = 0;
  for_each_utf8_run(beginning, [&](std::string_view run, bool valid) {
    const auto starts = [](char c) { return static_cast<unsigned char>(c) >= 0xC0; };
    broken += valid ? 0 : run.size();
    sound += valid ? static_cast<std::size_t>(std::count_if(run.begin(), run.end(), starts)) : 0;
  });
  if (broken >= kLeast && broken > sound && broken > beginning.size() / kBytesForEach) {
    reject_encoding(fmt::format("{}, byte {}", path, valid_utf8_prefix(beginning)));
  }
}

class TextReader : public DocumentReader {
 public:
  TextReader(const SourceFile& file, const std::string& document_start)
      : path_(file.path.string()), stream_(open_byte_stream(file.path)) {
    try {
      if (!document_start.empty()) {
        pattern_.emplace(document_start, Regex::Lines::kMultiline);
      }
    } catch (const Error& error) {
      fail_usage("dataset.document_start: {}", error.what());
    }
    fill();
    begin_ = offset_ = byte_order_mark_size(buffer_, path_);
    check_is_text(buffer_, path_);
    check_is_utf8(buffer_, path_);
  }

  bool next(DocumentPart& part) override {
    fill();
    if (begin_ == buffer_.size()) {
      part = {.text = {}, .continues = document_open_, .place = path_, .offset = offset_};
      return std::exchange(document_open_, false);
    }
    const auto start = find_start();
    const std::size_t known_end = start.value_or(buffer_.size());
    const bool is_last = (start || ended_) && known_end - begin_ <= kLargestPart;
    const std::size_t end = is_last ? known_end : part_end();  // fill() leaves more than a part's worth
    part = {.text = buffer_.substr(begin_, end - begin_),
            .continues = document_open_,
            .ends_document = is_last,
            .place = path_,
            .offset = offset_};
    offset_ += end - begin_;
    begin_ = end;
    document_open_ = !part.ends_document;
    return true;
  }

 private:
  static constexpr std::size_t kLargestPart = std::size_t{4} << 20;
  // With more text, a match this near to the end of the buffer might change: it is searched again.
  static constexpr std::size_t kMargin = std::size_t{4} << 10;

  // Drops what was returned, except for a margin that ^ and look-behinds may need, and reads until there is enough for a part.
  void fill() {
    constexpr std::size_t kWanted = kLargestPart + 2 * kMargin;
    if (ended_ || buffer_.size() - begin_ >= kWanted) {
      return;
    }
    const std::size_t dropped = begin_ - std::min(begin_, kMargin);
    buffer_.erase(0, dropped);
    searched_ -= std::min(searched_, dropped);
    begin_ -= dropped;
    std::size_t size = buffer_.size();
    buffer_.resize(2 * kWanted);
    while (!ended_ && size < buffer_.size()) {
      const std::size_t count = stream_->read(std::span(buffer_).subspan(size));
      ended_ = count == 0;
      size += count;
    }
    buffer_.resize(size);
    if (pattern_) {
      replace_invalid(buffer_, readable_);
    }
  }

  // Where the next document begins, if that is known already.
  std::optional<std::size_t> find_start() {
    if (!pattern_) {
      return std::nullopt;
    }
    const std::size_t sure = ended_ ? buffer_.size() : buffer_.size() - std::min(buffer_.size(), kMargin);
    // The next document may begin right here only if this part continues one.
    std::size_t from = std::max(searched_, document_open_ ? begin_ : begin_ + 1);
    while (from < readable_.size() && continues_character(readable_[from])) {
      ++from;
    }
    while (from < sure) {
      const auto match = pattern_->find(readable_, from);
      if (!match || match->begin >= sure) {
        break;
      }
      if (match->begin >= from) {
        return match->begin;
      }
      ++from;  // \K can move a match's begin back
    }
    searched_ = std::max(begin_, sure);
    while (searched_ > begin_ && searched_ < readable_.size() && continues_character(readable_[searched_])) {
      --searched_;
    }
    return std::nullopt;
  }

  // Where to cut a document that is too large for one part: before a space between words, where all common tokenizers cut too;
  // else before a line, where most do; else between any two characters.
  std::size_t part_end() const {
    const auto is_letter = [&](std::size_t at) { return std::isalpha(static_cast<unsigned char>(buffer_[at])) != 0; };
    const std::size_t last = begin_ + kLargestPart, least = begin_ + kLargestPart / 2;
    for (std::size_t i = last; i > least; --i) {
      if (buffer_[i] == ' ' && is_letter(i - 1) && is_letter(i + 1)) {
        return i;
      }
    }
    for (std::size_t i = last; i > least; --i) {
      if (buffer_[i - 1] == '\n' && is_letter(i)) {
        return i;
      }
    }
    std::size_t end = last;
    while (end > last - 4 && continues_character(buffer_[end])) {
      --end;
    }
    return end;
  }

  std::string path_;
  std::unique_ptr<ByteStream> stream_;
  std::optional<Regex> pattern_;
  std::string buffer_;    // from begin_ on: read and not returned yet
  std::string readable_;  // buffer_ as the pattern sees it, see replace_invalid()
  std::size_t begin_ = 0;
  std::size_t searched_ = 0;    // no document starts before it
  std::uint64_t offset_ = 0;    // of begin_ in the file, decompressed
  bool document_open_ = false;  // the last part did not end it
  bool ended_ = false;          // the stream
};

}  // namespace

std::unique_ptr<DocumentReader> open_text(const SourceFile& file, const std::string& document_start) {
  return std::make_unique<TextReader>(file, document_start);
}

}  // namespace rhea
