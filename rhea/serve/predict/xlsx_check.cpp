#include "rhea/serve/predict/xlsx_check.h"

#include <zip.h>

#include <memory>
#include <optional>
#include <string_view>

namespace rhea {
namespace {

// Follows the tags of XML that arrives in pieces. The library escapes all other angle brackets.
class XmlTagCounter {
 public:
  void add(std::string_view piece) {
    for (const char byte : piece) {
      if (byte == '<' || !tag_.empty()) {
        tag_ += byte;
      }
      if (byte == '>' && !tag_.empty()) {
        end_tag();
      }
    }
  }

  [[nodiscard]] bool is_complete() const { return has_root_ && depth_ == 0 && tag_.empty(); }
  [[nodiscard]] std::int64_t rows() const { return rows_; }

 private:
  void end_tag() {
    if (tag_.starts_with("</")) {
      --depth_;
      rows_ += tag_ == "</row>" ? 1 : 0;
    } else if (!tag_.starts_with("<?")) {
      has_root_ = true;
      depth_ += tag_.ends_with("/>") ? 0 : 1;
    }
    tag_.clear();
  }

  std::string tag_;
  std::int64_t depth_ = 0;
  std::int64_t rows_ = 0;
  bool has_root_ = false;
};

// Returns nothing if the part is incomplete.
std::optional<std::int64_t> rows_in_xlsx_part(zip_t* archive, zip_int64_t index) {
  const std::unique_ptr<zip_file_t, int (*)(zip_file_t*)> part(::zip_fopen_index(archive, index, 0), &::zip_fclose);
  if (part == nullptr) {
    return std::nullopt;
  }
  XmlTagCounter counter;
  std::string piece(std::size_t{64} << 10, '\0');
  while (const zip_int64_t bytes = ::zip_fread(part.get(), piece.data(), piece.size())) {
    if (bytes < 0) {
      return std::nullopt;
    }
    counter.add({piece.data(), static_cast<std::size_t>(bytes)});
  }
  return counter.is_complete() ? std::optional(counter.rows()) : std::nullopt;
}

}  // namespace

bool is_complete_workbook(const std::string& path, std::int64_t rows) {
  const std::unique_ptr<zip_t, void (*)(zip_t*)> archive(::zip_open(path.c_str(), ZIP_RDONLY, nullptr), &::zip_discard);
  if (archive == nullptr) {
    return false;
  }
  std::int64_t found = 0;
  for (zip_int64_t index = 0; index < ::zip_get_num_entries(archive.get(), 0); ++index) {
    const std::optional<std::int64_t> of_part = rows_in_xlsx_part(archive.get(), index);
    if (!of_part) {
      return false;
    }
    found += *of_part;
  }
  return found >= rows;
}

}  // namespace rhea
