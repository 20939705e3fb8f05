#include "rhea/chat/answer_stream.h"

#include "rhea/chat/tool_formats/literal_reader.h"

#include <algorithm>

namespace rhea {
namespace {

// How many bytes at the end of the text may be the beginning of the mark.
std::size_t begun(std::string_view text, std::string_view mark) {
  std::size_t length = std::min(text.size(), mark.size() - 1);
  while (!text.ends_with(mark.substr(0, length))) {
    --length;
  }
  return length;
}

// Returns the closing mark that comes first in the text, be it only its beginning at the end.
std::string_view next_closing_mark(const std::vector<ThoughtMarks>& all, std::string_view text) {
  const auto position = [text](const ThoughtMarks& marks) {
    return std::min(text.find(marks.close), text.size() - begun(text, marks.close));
  };
  return std::ranges::min(all, {}, position).close;
}

}  // namespace

AnswerStream::AnswerStream(bool in_thought, std::string end_text, Show show, const ResponseFormat& format)
    : place_(in_thought ? Place::kThought : Place::kBegin),
      end_text_(std::move(end_text)),
      show_(std::move(show)),
      thought_marks_(kThoughtMarks.begin(), kThoughtMarks.end()),
      format_(&format) {
  thought_marks_.push_back(format.thought());
}

void AnswerStream::push(std::string_view bytes) {
  held_ += characters_.push(bytes);
  while (advance()) {
  }
}

void AnswerStream::finish() {
  if (place_ == Place::kBegin || place_ == Place::kAfterThought) {
    held_.insert(0, blank_);
    place_ = Place::kAnswer;
  }
  if (place_ == Place::kThought || place_ == Place::kThoughtMessage ||
      (place_ == Place::kAnswer && held_ != format_->answer_close)) {
    show(held_.size());
  }
}

void AnswerStream::show(std::size_t bytes) {
  if (bytes == 0) {
    return;
  }
  const std::string text = held_.substr(0, bytes);
  held_.erase(0, bytes);
  if (place_ == Place::kAnswer) {
    answer_ += text;
  }
  show_(text, place_ != Place::kAnswer);
}

// True once the mark was there: it is gone, and held_ is what follows it.
bool AnswerStream::show_until(std::string_view mark, Place next) {
  const std::size_t found = held_.find(mark);
  if (found == std::string::npos) {
    show(held_.size() - begun(held_, mark));
    return false;
  }
  show(found);
  held_.erase(0, mark.size());
  place_ = next;
  return true;
}

bool AnswerStream::read_opening() {
  blank_ += held_.substr(0, after_spaces(held_, 0));
  held_.erase(0, after_spaces(held_, 0));
  const std::string_view rest = held_;
  for (const ThoughtMarks& marks : thought_marks_) {
    if (rest.starts_with(marks.open) || rest.starts_with(marks.close)) {
      held_.erase(0, rest.starts_with(marks.open) ? marks.open.size() : 0);
      blank_.clear();
      place_ = Place::kThought;
      return true;
    }
    if (marks.open.starts_with(rest) || marks.close.starts_with(rest)) {  // nothing but spaces too
      return false;
    }
  }
  if (harmony::is_response(rest)) {
    place_ = Place::kFirstHeader;
    return true;
  }
  if (std::ranges::any_of(harmony::kOpenings, [rest](std::string_view opening) { return opening.starts_with(rest); })) {
    return false;
  }
  return skip_answer_opening();
}

bool AnswerStream::skip_answer_opening() {
  held_.erase(0, after_spaces(held_, 0));
  const auto may_follow = [this](const std::string& opening) {
    return opening.size() > held_.size() && opening.starts_with(held_);
  };
  if (held_.empty() || std::ranges::any_of(format_->answer_openings, may_follow)) {
    return false;
  }
  const std::size_t end = match_spelling(format_->answer_openings, held_);
  if (end == std::string::npos) {
    held_.insert(0, blank_);
    place_ = Place::kAnswer;
  } else {  // a thought may follow it too
    held_.erase(0, end);
    blank_.clear();
  }
  return true;
}

bool AnswerStream::read_header() {
  const std::optional<harmony::Header> header = harmony::read_header(held_);
  if (!header) {
    return false;
  }
  switch (header->kind) {
    case harmony::Kind::kThought:
      held_.replace(0, header->size, place_ == Place::kNextHeader ? "\n\n" : "");
      place_ = Place::kThoughtMessage;
      return true;
    case harmony::Kind::kAnswer: held_.erase(0, header->size); break;
    case harmony::Kind::kToolCall:  // readers of calls look for this mark, which the prompt may have written
      held_.insert(0, held_.starts_with(harmony::kStart) ? "" : harmony::kStart);
      break;
  }
  place_ = Place::kAnswer;
  return true;
}

// Returns whether there is more to look at, now in another place.
bool AnswerStream::advance() {
  switch (place_) {
    case Place::kBegin: return read_opening();
    case Place::kFirstHeader:
    case Place::kNextHeader: return read_header();
    case Place::kThoughtMessage: return show_until(harmony::kEnd, Place::kNextHeader);
    case Place::kThought: return show_until(next_closing_mark(thought_marks_, held_), Place::kAfterThought);
    case Place::kAfterThought: return skip_answer_opening();
    case Place::kAnswer:
      if (!end_text_.empty()) {
        return show_until(end_text_, Place::kEnd);
      }
      show(held_.size() -
           (held_.ends_with(format_->answer_close) ? format_->answer_close.size() : begun(held_, format_->answer_close)));
      return false;
    case Place::kEnd: return false;
  }
  return false;
}

std::string thoughts_of(std::string_view response) {
  std::string thoughts;
  AnswerStream stream(false, "", [&thoughts](std::string_view text, bool is_thought) { thoughts += is_thought ? text : ""; });
  stream.push(response);
  stream.finish();
  return thoughts;
}

}  // namespace rhea
