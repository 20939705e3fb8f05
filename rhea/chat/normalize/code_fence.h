#pragma once

#include <string_view>

namespace rhea {

// Returns the contents of a text that is one Markdown code block, and any other text as it is.
inline std::string_view without_code_fence(std::string_view text) {
  constexpr std::string_view kFence = "```";
  const std::size_t line_end = text.find('\n');
  if (!text.starts_with(kFence) || !text.ends_with(kFence) || line_end == std::string_view::npos) {
    return text;
  }
  return text.substr(line_end + 1, text.size() - kFence.size() - line_end - 1);
}

}  // namespace rhea
