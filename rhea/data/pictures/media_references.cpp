#include "rhea/data/pictures/media_references.h"

#include "rhea/core/text.h"
#include "rhea/data/files/unsupported_files.h"
#include "rhea/data/readers/field_names.h"
#include "rhea/hub/bodies/members.h"

#include <algorithm>

namespace rhea {
namespace {

constexpr std::size_t kLongestAddress = 2048;

bool has_media_suffix(std::string_view text) {
  constexpr std::size_t kLongestSuffix = 5;
  if (text.starts_with("http")) {
    text = text.substr(0, text.find('?'));
  }
  const std::size_t dot = text.rfind('.');
  return dot != std::string_view::npos && text.size() - dot <= kLongestSuffix && is_media_file(text);
}

// `text` has the tag from `begin` up to `end`.
Placeholder placeholder_at(std::string_view text, std::size_t begin, std::size_t end) {
  const std::string_view name = text.substr(begin + 1, end - begin - 2);
  if (name.find_first_of("/=<.@\n") != std::string_view::npos || !names_media(name)) {
    return Placeholder::kNone;
  }
  if (const std::size_t close = text.find(fmt::format("</{}>", name), end); close != std::string_view::npos) {
    const bool is_document = text.starts_with('<') && text.ends_with('>');
    return !is_document && name == "img" && is_media_reference(text.substr(end, close - end)) ? Placeholder::kApart
                                                                                              : Placeholder::kNone;
  }
  const bool opens = begin == 0 && !text.substr(end).starts_with(' ');
  const bool closes = end == text.size() && text.substr(0, begin).ends_with('\n');
  return opens || closes ? Placeholder::kApart : Placeholder::kInSentence;
}

}  // namespace

bool names_media(std::string_view name) {
  constexpr auto kWords = std::to_array<std::string_view>(
      {"image", "img", "picture", "pic", "photo", "screenshot", "figure", "vision", "audio", "sound", "wav", "video"});
  const std::vector<std::string> words = singular_words(name);
  return std::ranges::find_first_of(words, kWords) != words.end();
}

bool is_encoded_media(std::string_view text) {
  // The last four are how JPEG, PNG, GIF and RIFF files begin.
  constexpr auto kBeginnings =
      std::to_array<std::string_view>({"data:image/", "data:audio/", "data:video/", "/9j/", "iVBORw0KGg", "R0lGOD", "UklGR"});
  return std::ranges::any_of(kBeginnings, [text](std::string_view beginning) { return text.starts_with(beginning); }) &&
         text.find(' ') == std::string_view::npos;
}

bool is_media_reference(std::string_view text) {
  text = trimmed(text);
  if (text.size() > kLongestAddress || !has_media_suffix(text)) {
    return is_encoded_media(text);
  }
  return text.find_first_of(kSpaces) == std::string_view::npos;
}

// In a field of its own, a file's name may have spaces.
bool holds_media(const JsonView& value) {
  if (value.is_array()) {
    return std::ranges::any_of(value.items(), holds_media);
  }
  if (value.is_object()) {
    return std::ranges::any_of(value.fields(), [](const auto& field) { return holds_media(field.second); });
  }
  if (!value.is_string()) {
    return false;
  }
  const std::string_view text = trimmed(value.string());
  const bool is_address = text.starts_with("http://") || text.starts_with("https://");
  if (is_media_reference(text) || ((has_media_suffix(text) || is_address) && names_media(value.key()))) {
    return true;
  }
  JsonParser parser;
  const std::optional<JsonView> parsed = as_structure(value, parser);
  return parsed && holds_media(*parsed);
}

Placeholder find_placeholder(std::string_view text) {
  constexpr std::size_t kLongestTag = 24;
  constexpr int kMostTags = 200;  // each may search all of the text for its end
  text = trimmed(text);
  Placeholder found = Placeholder::kNone;
  std::size_t at = text.find('<');
  for (int tags = 0; at != std::string_view::npos && tags < kMostTags; ++tags, at = text.find('<', at + 1)) {
    if (const std::size_t size = text.substr(at, kLongestTag).find('>'); size != std::string_view::npos) {
      found = std::max(found, placeholder_at(text, at, at + size + 1));
    }
  }
  return found;
}

}  // namespace rhea
