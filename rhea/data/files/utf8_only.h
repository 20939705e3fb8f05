// Text is UTF-8, with or without a byte order mark.
#pragma once

#include "rhea/core/error.h"

#include <filesystem>
#include <string_view>

namespace rhea {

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

}  // namespace rhea
