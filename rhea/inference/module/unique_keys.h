// Follows the keys of the JSON objects in a text. No grammar of a practical size can keep many optional keys from repeating.
#pragma once

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

namespace rhea {

class UniqueKeys {
 public:
  // Returns false if the bytes complete a key that its object has already.
  bool append(std::string_view bytes) {
    return std::ranges::all_of(bytes, [this](char byte) { return append_byte(byte); });
  }

  // Returns false if these bytes can neither repeat a key nor begin to.
  [[nodiscard]] bool concerns(std::string_view bytes) const {
    return may_repeat() ||
           (bytes.find(',') != std::string_view::npos && (!in_string_ || bytes.find('"') != std::string_view::npos));
  }

  // Returns whether the text ends before or in a key that can still become one of its object's earlier keys.
  [[nodiscard]] bool may_repeat() const { return at_key_ && begins_earlier_key(key_); }

  // Only if may_repeat(): the key so far, from its opening quote, and how a text of that form compares with the earlier keys.
  [[nodiscard]] const std::string& key() const { return key_; }
  [[nodiscard]] bool is_earlier_key(const std::string& text) const { return std::ranges::count(open_.back().keys, text) > 0; }
  [[nodiscard]] bool begins_earlier_key(const std::string& text) const {
    return std::ranges::any_of(open_.back().keys, [&text](const std::string& earlier) { return earlier.starts_with(text); });
  }

 private:
  static constexpr std::size_t kMaxKeyBytes = 256;  // a longer key may repeat: callers search byte by byte along earlier keys

  struct Container {
    bool is_object = false;
    std::vector<std::string> keys = {};
  };

  bool append_byte(char byte) {
    if (byte == (in_string_ ? '\n' : '<')) {  // not JSON, but reasoning or text before a tool call
      *this = {};
    } else if (in_string_) {
      return append_in_string(byte);
    } else if (byte == '{' || byte == '[') {
      at_key_ = byte == '{';
      open_.push_back({.is_object = at_key_});
    } else if (!open_.empty()) {
      append_in_container(byte);
    }
    return true;
  }

  void append_in_container(char byte) {
    if (byte == '"') {
      in_string_ = true;
      key_ = at_key_ ? "\"" : "";
    } else if (static_cast<unsigned char>(byte) > ' ') {
      at_key_ = byte == ',' && open_.back().is_object;
    }
    if (byte == '}' || byte == ']') {
      open_.pop_back();
    }
  }

  bool append_in_string(char byte) {
    in_string_ = in_escape_ || byte != '"';
    in_escape_ = !in_escape_ && byte == '\\';
    if (at_key_) {
      key_ += byte;
    }
    if (in_string_ || !at_key_) {
      return true;
    }
    const bool is_new = !is_earlier_key(key_);
    if (key_.size() <= kMaxKeyBytes) {
      open_.back().keys.push_back(key_);
    }
    key_.clear();
    at_key_ = false;
    return is_new;
  }

  std::vector<Container> open_;
  std::string key_;
  bool at_key_ = false;
  bool in_string_ = false;
  bool in_escape_ = false;
};

}  // namespace rhea
