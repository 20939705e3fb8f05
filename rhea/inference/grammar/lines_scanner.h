// Follows a response in lines byte by byte, and rejects what its LinesShape or the rules of copy_scanner.h forbid.
#pragma once

#include "rhea/inference/grammar/copy_scanner.h"
#include "rhea/inference/grammar/lines_shape.h"

#include <memory>
#include <optional>

namespace rhea {

class LinesSource {
 public:
  // The values of the fields in `copied` can only be text of `input`.
  LinesSource(std::shared_ptr<const LinesShape> shape, ThoughtShape thought, std::span<const std::string> copied,
              std::string_view input);

 private:
  friend class LinesScanner;

  std::shared_ptr<const LinesShape> shape_;
  ThoughtShape thought_;
  std::set<std::string> copied_;
  CopySource plain_;
  CopySource quoted_;
};

class LinesScanner {
 public:
  explicit LinesScanner(const LinesSource& source);

  // Returns false if the response cannot go on like this. The scanner is then spent.
  bool append(std::string_view bytes);
  [[nodiscard]] bool may_end() const;

 private:
  enum class Place : std::uint8_t { kKey, kAfterKey, kValue };

  bool append_byte(char c);
  bool append_to_key(char c);
  void begin_value(char first);
  bool append_to_value(char c);
  bool append_to_copy(char c);
  [[nodiscard]] TextFit fit_of_choices() const;
  [[nodiscard]] bool may_end_line() const;

  const LinesSource* source_;
  ThoughtFilter thought_;
  Place place_ = Place::kKey;
  int padding_ = 0;
  std::string has_line_;              // a flag per field; a string is the cheapest to copy for each token
  const LineField* field_ = nullptr;  // of the latest key
  std::string text_;                  // of the key or the value so far
  bool is_copy_ = false;
  std::optional<CopyScanner> plain_copy_;  // these are the two readings of a copy, as long as each holds
  std::optional<CopyScanner> quoted_copy_;
};

}  // namespace rhea
