// Files of JSON objects: one a line (JSONL), indented ones in a row, or one array of them.
#include "rhea/core/error.h"
#include "rhea/core/text.h"
#include "rhea/data/readers/record_formats.h"

#include <utility>

namespace rhea {
namespace {

constexpr std::size_t kLargestRow = std::size_t{1} << 30;

// A record may be a bare list of messages.
bool begins_message_list(std::string_view text) {
  const std::string_view first = trimmed(text.substr(1));
  const bool has_speaker = first.find("\"role\"") != std::string_view::npos || first.find("\"from\"") != std::string_view::npos;
  return text.starts_with('[') && first.starts_with('{') && has_speaker;
}

class JsonLinesReader : public RecordReader {
 public:
  JsonLinesReader(std::string path, InputBuffer input) : path_(std::move(path)), input_(std::move(input)) {}

  bool next(std::string& json) override {
    do {
      if (!next_line(json)) {
        return false;
      }
      if (json.starts_with("\xEF\xBB\xBF")) {  // the byte order mark of a file that was appended
        json.erase(0, 3);
      }
    } while (json.find_first_not_of(kSpaces) == std::string::npos);
    check_common_mistakes(trimmed(json));
    return true;
  }

  std::string place() const override { return fmt::format("{}:{}", path_, line_number_); }

 private:
  bool next_line(std::string& line) {
    line.clear();
    ++line_number_;
    while (input_.refill()) {
      const std::string_view rest = input_.rest();
      const std::size_t newline = rest.find('\n');
      const bool complete = newline != std::string_view::npos;
      line += rest.substr(0, newline);
      input_.use(complete ? newline + 1 : rest.size());
      if (line.size() > kLargestRow) {
        fail("{}: the line is longer than {} bytes; expected one JSON object per line", place(), kLargestRow);
      }
      if (complete) {
        return true;
      }
    }
    return !line.empty();
  }

  // The parser would only report an improper structure.
  void check_common_mistakes(std::string_view line) {
    if (std::exchange(is_first_, false) && line.starts_with('{') && !line.ends_with('}')) {  // a pretty-printed object
      fail(
          "{}: not valid JSON: the object does not end on this line. Write one object per line, or an array of objects in a "
          ".json file",
          place());
    }
    if (line.starts_with("```") || line.starts_with('#') || line.starts_with("//")) {
      fail("{}: not valid JSON: remove this {}", place(), line.starts_with('`') ? "Markdown code fence" : "comment");
    }
    if (line.ends_with("},") || line.ends_with(",}") || line.ends_with(",]}")) {
      fail("{}: not valid JSON: there is a trailing comma at the end of the line", place());
    }
    if (line_number_ == 1 && line.find("}\r{") != std::string_view::npos) {
      fail("{}: not valid JSON: lines end with CR alone; save the file with LF or CRLF line ends", place());
    }
  }

  std::string path_;
  InputBuffer input_;
  std::uint64_t line_number_ = 0;
  bool is_first_ = true;
};

// Finds the bracket that closes an object. It tells brackets from strings and checks nothing else: whoever parses the object
// says what is wrong in it.
class ObjectEnd {
 public:
  // How many bytes of `text` belong to the object: all of them if it does not end here.
  std::size_t find(std::string_view text) {
    for (std::size_t i = 0; i < text.size(); ++i) {
      step(text[i]);
      if (depth_ == 0) {
        return i + 1;
      }
    }
    return text.size();
  }
  int depth() const { return depth_; }

 private:
  void step(char c) {
    if (escaped_) {
      escaped_ = false;
    } else if (in_string_) {
      escaped_ = c == '\\';
      in_string_ = c != '"';
    } else if (c == '"') {
      in_string_ = true;
    } else if (c == '{' || c == '[') {
      ++depth_;
    } else if (c == '}' || c == ']') {
      --depth_;
    }
  }

  int depth_ = 0;
  bool in_string_ = false, escaped_ = false;
};

// `input` stands before the opening bracket. False if the file ends before the closing one.
bool read_object(InputBuffer& input, std::string& json, const std::string& place) {
  constexpr int kDeepest = 1024;
  ObjectEnd end;
  json.clear();
  do {
    if (!input.refill()) {
      return false;
    }
    const std::string_view rest = input.rest();
    const std::size_t used = end.find(rest);
    json += rest.substr(0, used);
    input.use(used);
    if (json.size() > kLargestRow || end.depth() > kDeepest) {
      fail("{}: this record is larger than {} bytes, or nested more than {} levels deep", place, kLargestRow, kDeepest);
    }
  } while (end.depth() > 0);
  return true;
}

// One array of objects, or objects without one, as jq and json.dump(indent=2) write them.
class JsonObjectsReader : public RecordReader {
 public:
  JsonObjectsReader(std::string path, InputBuffer input)
      : path_(std::move(path)), input_(std::move(input)), is_array_(take('[')) {}

  bool next(std::string& json) override {
    if (!find_object()) {
      return false;
    }
    if (!read_object(input_, json, place())) {
      fail_cut();
    }
    if (json.starts_with('[') && !begins_message_list(json)) {
      fail("{}: expected a JSON object, found '['", place());
    }
    return true;
  }

  std::string place() const override { return fmt::format("{}: {} {}", path_, is_array_ ? "element" : "object", number_); }

 private:
  // Returns the next character that is not white space, without using it up.
  char peek() {
    if (!input_.skip_space()) {
      fail_cut();
    }
    return input_.rest().front();
  }

  bool take(char wanted) {
    const bool is_there = peek() == wanted;
    input_.use(is_there ? 1 : 0);
    return is_there;
  }

  // Reads what stands before the next object. False if there is none.
  bool find_object() {
    has_ended_ = has_ended_ || (is_array_ ? take(']') : !input_.skip_space());
    if (has_ended_) {
      if (input_.skip_space()) {
        fail("{}: there is text after the end of the array", path_);
      }
      return false;
    }
    if (is_array_ && number_ > 0 && !take(',')) {
      fail("{}: expected a comma or ] after this element, found '{}'", place(), peek());
    }
    const char c = peek();
    ++number_;
    if (c != '{' && c != '[') {
      fail("{}: expected a JSON object, found '{}'{}", place(), c, c == ']' ? ": remove the trailing comma" : "");
    }
    return true;
  }

  [[noreturn]] void fail_cut() const {
    fail("{}: the file ends inside the {}: it was cut short", place(), is_array_ ? "array" : "object");
  }

  std::string path_;
  InputBuffer input_;
  std::uint64_t number_ = 0;  // counted from 1
  bool has_ended_ = false;
  bool is_array_;
};

bool has_lines_of_messages(std::string_view beginning) {
  const std::size_t end = ObjectEnd().find(beginning);
  const std::string_view first = beginning.substr(0, end);
  return begins_message_list(first) && first.find('\n') == std::string_view::npos &&
         trimmed(beginning.substr(end)).starts_with('[');
}

bool begins_indented_object(std::string_view beginning) {
  const std::string_view line = trimmed(beginning.substr(0, beginning.find('\n')));
  const bool is_whole_line = beginning.find('\n') != std::string_view::npos;
  return is_whole_line && line.starts_with('{') && (line.ends_with('{') || line.ends_with('['));
}

}  // namespace

std::unique_ptr<RecordReader> open_json(std::string path, InputBuffer input) {
  const std::string_view beginning = trimmed(input.refill() ? input.rest() : std::string_view());
  if ((beginning.starts_with('[') && !has_lines_of_messages(beginning)) || begins_indented_object(beginning)) {
    return std::make_unique<JsonObjectsReader>(std::move(path), std::move(input));
  }
  return std::make_unique<JsonLinesReader>(std::move(path), std::move(input));
}

}  // namespace rhea
