#include "rhea/inference/grammar/copy_scanner.h"

#include "rhea/core/json_string.h"
#include "rhea/core/text.h"

#include <algorithm>
#include <cctype>
#include <utility>

namespace rhea {
namespace {

constexpr char kBetweenSpellings = '\xFF';  // no UTF-8 text has it

bool is_blank_byte(unsigned char c) {
  return std::isspace(c) != 0;
}

bool is_copy_boundary(std::string_view text, std::size_t at) {
  if (at == 0 || at == text.size()) {
    return true;
  }
  const auto before = static_cast<unsigned char>(text[at - 1]);
  const auto after = static_cast<unsigned char>(text[at]);
  const bool is_in_character = (after & 0xC0U) == 0x80U;
  const bool is_in_word = std::isalpha(before) != 0 && std::isalpha(after) != 0;
  const bool is_in_number = std::isdigit(before) != 0 && std::isdigit(after) != 0;
  return !is_in_character && !is_in_word && !is_in_number;
}

// Appends the text once more with single spaces.
std::string with_collapsed_spaces(std::string_view text) {
  std::string collapsed;
  for (const char c : text) {
    if (!is_blank_byte(c)) {
      collapsed += c;
    } else if (!collapsed.ends_with(' ')) {
      collapsed += ' ';
    }
  }
  return collapsed == text ? collapsed : std::string(text) + kBetweenSpellings + collapsed;
}

std::string escaped_for_json(std::string_view text) {
  const std::string quoted = json_string(text);
  return quoted.substr(1, quoted.size() - 2);
}

}  // namespace

CopySource::CopySource(std::string_view input, std::span<const std::string> keys, ThoughtShape thought)
    : thought_(std::move(thought)) {
  std::ranges::transform(keys, std::back_inserter(keys_), escaped_for_json);
  const std::string text = with_collapsed_spaces(input);
  for (std::size_t at = 0; at < text.size(); ++at) {
    const std::size_t first = text_.size();
    text_ += keys.empty() ? std::string(1, text[at]) : escaped_for_json(text.substr(at, 1));
    may_begin_.resize(text_.size());
    may_end_.resize(text_.size());
    may_begin_[first] = !is_blank_byte(text[at]) && is_copy_boundary(text, at);
    may_end_.back() = !is_blank_byte(text[at]) && is_copy_boundary(text, at + 1);
  }
}

bool CopySource::contains(std::string_view copy, bool is_complete) const {
  if (copy.empty()) {
    return !is_complete;
  }
  for (std::size_t at = text_.find(copy); at != std::string::npos; at = text_.find(copy, at + 1)) {
    if (may_begin_[at] && (!is_complete || may_end_[at + copy.size() - 1])) {
      return true;
    }
  }
  return false;
}

CopyScanner::CopyScanner(const CopySource& source)
    : source_(&source), thought_(source.thought_), place_(source.keys_.empty() ? Place::kPlainCopy : Place::kJson) {}

bool CopyScanner::append(std::string_view bytes) {
  return std::ranges::all_of(thought_.content_of(bytes),
                             [this](char c) { return c != kBetweenSpellings && append_to_content(c); });
}

bool CopyScanner::may_end() const {
  if (!thought_.is_in_content()) {
    return false;
  }
  return place_ == Place::kJson || (place_ == Place::kPlainCopy && source_->contains(trimmed(text_), /*is_complete=*/true));
}

void CopyScanner::enter(Place place) {
  place_ = place;
  text_.clear();
}

bool CopyScanner::append_to_content(char c) {
  switch (place_) {
    case Place::kPlainCopy: return append_to_plain_copy(c);
    case Place::kJson: return append_to_json(c);
    case Place::kNumberCopy: return append_to_number(c);
    default: return append_to_string(c);
  }
}

bool CopyScanner::append_to_json(char c) {
  if (is_blank_byte(c)) {
    return true;
  }
  const bool is_copy = std::exchange(expects_copy_, false);
  if (c == '"') {
    enter(is_copy ? Place::kStringCopy : Place::kString);
  } else if (c == ':') {
    expects_copy_ = depth_ == 1 && std::ranges::count(source_->keys_, text_) > 0;
  } else if (c == '{' || c == '[') {
    ++depth_;
  } else if (c == '}' || c == ']') {
    --depth_;
  } else if (is_copy && c != 'n') {  // which begins null
    enter(Place::kNumberCopy);
    return append_to_number(c);
  }
  return true;
}

bool CopyScanner::append_to_string(char c) {
  const bool is_copy = place_ == Place::kStringCopy;
  const bool is_closed = c == '"' && !is_escaped_;
  is_escaped_ = c == '\\' && !is_escaped_;
  if (is_closed) {
    place_ = Place::kJson;
  } else {
    text_ += c;
  }
  return !is_copy || source_->contains(text_, is_closed);
}

bool CopyScanner::append_to_number(char c) {
  const bool is_closed = c == ',' || c == '}' || is_blank_byte(c);
  if (is_closed) {
    place_ = Place::kJson;
  } else {
    text_ += c;
  }
  return source_->contains(text_, is_closed);
}

// Chat templates put some white space around a response.
bool CopyScanner::append_to_plain_copy(char c) {
  constexpr std::size_t kMostPadding = 2;
  text_ += c;
  const std::string_view copy(std::ranges::find_if_not(text_, is_blank_byte), text_.end());
  if (text_.size() - copy.size() > kMostPadding) {
    return false;
  }
  return source_->contains(copy, /*is_complete=*/false) || (copy.size() - trimmed(copy).size() <= kMostPadding && may_end());
}

}  // namespace rhea
