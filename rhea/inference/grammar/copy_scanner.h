// Follows a response byte by byte, and rejects a copied value that its source does not contain.
//
// A copy is not empty, has no outer white space, and begins and ends neither within a word of ASCII letters nor within a number.
// It may have single spaces where the input has line breaks or several.
#pragma once

#include "rhea/inference/grammar/thought_filter.h"

#include <span>

namespace rhea {

// What a response copies. Without keys, all of it is one copy; else it is a JSON object, and the values of these keys are.
class CopySource {
 public:
  CopySource(std::string_view input, std::span<const std::string> keys, ThoughtShape thought);

 private:
  friend class CopyScanner;

  [[nodiscard]] bool contains(std::string_view copy, bool is_complete) const;

  std::string text_;               // as the response spells it
  std::vector<bool> may_begin_;    // at each byte
  std::vector<bool> may_end_;      // after each byte
  std::vector<std::string> keys_;  // likewise
  ThoughtShape thought_;
};

// Relies on a grammar to keep JSON valid.
class CopyScanner {
 public:
  explicit CopyScanner(const CopySource& source);

  // Returns false if the response cannot go on like this. The scanner is then spent.
  bool append(std::string_view bytes);
  [[nodiscard]] bool may_end() const;

 private:
  enum class Place : std::uint8_t { kPlainCopy, kJson, kString, kStringCopy, kNumberCopy };

  bool append_to_content(char c);
  bool append_to_json(char c);
  bool append_to_string(char c);
  bool append_to_number(char c);
  bool append_to_plain_copy(char c);
  void enter(Place place);

  const CopySource* source_;
  ThoughtFilter thought_;
  Place place_;
  std::string text_;  // of the latest string or copy
  int depth_ = 0;
  bool is_escaped_ = false;
  bool expects_copy_ = false;
};

}  // namespace rhea
