#include "rhea/inference/grammar/lines_scanner.h"

#include <algorithm>

namespace rhea {

LinesSource::LinesSource(std::shared_ptr<const LinesShape> shape, ThoughtShape thought, std::span<const std::string> copied,
                         std::string_view input)
    : shape_(std::move(shape)),
      thought_(std::move(thought)),
      copied_(copied.begin(), copied.end()),
      plain_(input, {}, {}),
      quoted_(input, std::vector<std::string>{"value"}, {}) {}

LinesScanner::LinesScanner(const LinesSource& source)
    : source_(&source), thought_(source.thought_), has_line_(source.shape_->fields.size(), 0) {}

bool LinesScanner::append(std::string_view bytes) {
  return std::ranges::all_of(thought_.content_of(bytes), [this](char c) { return append_byte(c); });
}

bool LinesScanner::may_end() const {
  for (std::size_t i = 0; i < has_line_.size(); ++i) {
    if (source_->shape_->fields[i].is_required && has_line_[i] == 0) {
      return false;
    }
  }
  return place_ == Place::kKey ? field_ != nullptr && text_.empty() : may_end_line();
}

bool LinesScanner::append_byte(char c) {
  if (place_ == Place::kKey) {
    return append_to_key(c);
  }
  if (c == '\n') {
    const bool is_complete = may_end_line();
    place_ = Place::kKey;
    text_.clear();
    return is_complete;
  }
  if (place_ == Place::kAfterKey) {
    place_ = Place::kValue;
    return c == ' ';
  }
  return append_to_value(c);
}

// Chat templates put some white space before a response.
bool LinesScanner::append_to_key(char c) {
  constexpr int kMostPadding = 2;
  if (field_ == nullptr && text_.empty() && (c == ' ' || c == '\n')) {
    return ++padding_ <= kMostPadding;
  }
  text_ += c;
  for (std::size_t i = 0; i < has_line_.size(); ++i) {
    const LineField& field = source_->shape_->fields[i];
    if (has_line_[i] != 0 || !field.key.starts_with(text_)) {
      continue;
    }
    if (field.key == text_) {
      has_line_[i] = 1;
      field_ = &field;
      is_copy_ = source_->copied_.contains(field.name);
      place_ = Place::kAfterKey;
      text_.clear();
    }
    return true;
  }
  return false;
}

void LinesScanner::begin_value(char first) {
  plain_copy_.emplace(source_->plain_);
  quoted_copy_.reset();
  if (first == '"') {
    quoted_copy_.emplace(source_->quoted_).append(R"({"value":)");
  }
}

bool LinesScanner::append_to_value(char c) {
  if (static_cast<unsigned char>(c) < ' ' || (text_.empty() && c == ' ')) {
    return false;
  }
  if (text_.empty()) {
    begin_value(c);
  }
  text_ += c;
  return fit_of_choices() != TextFit::kNone && (!is_copy_ || append_to_copy(c));
}

bool LinesScanner::append_to_copy(char c) {
  const std::string_view byte(&c, 1);
  if (plain_copy_ && !plain_copy_->append(byte)) {
    plain_copy_.reset();
  }
  const bool follows_string = quoted_copy_ && text_.size() > 1 && quoted_copy_->may_end();
  if (follows_string || (quoted_copy_ && !quoted_copy_->append(byte))) {
    quoted_copy_.reset();
  }
  return plain_copy_ || quoted_copy_;
}

TextFit LinesScanner::fit_of_choices() const {
  TextFit best = field_->choices.empty() ? TextFit::kComplete : TextFit::kNone;
  for (const LabelPattern& list : field_->choices) {
    best = std::max(best, list.fit(text_));
  }
  return best;
}

bool LinesScanner::may_end_line() const {
  if (text_.empty()) {
    return !field_->is_required;
  }
  const bool has_copy = (plain_copy_ && plain_copy_->may_end()) || (quoted_copy_ && quoted_copy_->may_end());
  return fit_of_choices() == TextFit::kComplete && (!is_copy_ || has_copy);
}

}  // namespace rhea
