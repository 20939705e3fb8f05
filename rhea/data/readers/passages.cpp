#include "rhea/data/readers/passages.h"

#include "rhea/core/utf8.h"

#include <algorithm>
#include <utility>

namespace rhea {
namespace {

class PassageReader : public DocumentReader {
 public:
  PassageReader(std::unique_ptr<DocumentReader> text, std::size_t bytes) : text_(std::move(text)), bytes_(bytes) {}

  bool next(DocumentPart& part) override {
    fill();
    const std::string_view rest = std::string_view(buffer_.text).substr(begin_);
    const std::size_t size = passage_end(rest, bytes_);
    part = {.text = std::string(rest.substr(0, size)), .place = buffer_.place, .offset = buffer_.offset + begin_};
    begin_ += size;
    return size > 0;
  }

 private:
  void fill() {
    DocumentPart more;
    while (buffer_.text.size() - begin_ < 2 * bytes_ && text_->next(more)) {
      const std::string rest = buffer_.text.substr(std::exchange(begin_, 0));
      buffer_ = {.text = rest + more.text, .place = more.place, .offset = more.offset - rest.size()};
    }
  }

  std::unique_ptr<DocumentReader> text_;
  std::size_t bytes_;
  DocumentPart buffer_;
  std::size_t begin_ = 0;  // in its text, of what has not been returned
};

}  // namespace

std::size_t passage_end(std::string_view text, std::size_t bytes) {
  if (text.size() < 2 * bytes) {
    return text.size();
  }
  const std::string_view window = text.substr(bytes, bytes / 2);
  for (const std::string_view end : {"\n\n", "\n\r\n", "\n"}) {
    if (const std::size_t found = window.find(end); found != std::string_view::npos) {
      return bytes + found + end.size();
    }
  }
  if (const std::size_t space = window.find(' '); space != std::string_view::npos) {
    return bytes + space;
  }
  return bytes + (std::ranges::find_if_not(window, continues_character) - window.begin());
}

std::unique_ptr<DocumentReader> cut_into_passages(std::unique_ptr<DocumentReader> text, std::size_t bytes) {
  return std::make_unique<PassageReader>(std::move(text), bytes);
}

bool needs_passages(const SourceFile& file, std::uint64_t corpus_bytes) {
  return file.kind == SourceKind::kText && 100 * file.size > corpus_bytes;
}

std::int64_t choose_passage_bytes(std::uint64_t corpus_bytes) {
  constexpr std::int64_t kFewestPassages = 20;
  constexpr std::int64_t kMostPassages = 2000;
  constexpr std::int64_t kShortest = 64;
  constexpr std::int64_t kUsual = 4096;
  const auto bytes = static_cast<std::int64_t>(corpus_bytes);
  return std::clamp(bytes / kFewestPassages, kShortest, std::max(kUsual, bytes / kMostPassages));
}

std::uint64_t total_bytes(std::span<const SourceFile> files) {
  std::uint64_t bytes = 0;
  for (const SourceFile& file : files) {
    bytes += file.size;
  }
  return bytes;
}

}  // namespace rhea
