// What a response in lines of "name: value" may hold. Each field has at most one line, and the model chooses their order.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

namespace rhea {

enum class TextFit : std::uint8_t { kNone, kBeginning, kComplete };

// The texts that consist of `open`, from one to `most` labels with the separator between them, and `close`.
struct LabelPattern {
  std::set<std::string, std::less<>> labels = {};
  std::size_t most = 1;
  std::string open = {};
  std::string separator = {};
  std::string close = {};

  [[nodiscard]] TextFit fit(std::string_view text) const;
};

struct LineField {
  std::string name;
  std::string key;  // as it is written, with its colon
  bool is_required = false;
  std::vector<LabelPattern> choices = {};  // none: any text
};

struct LinesShape {
  std::vector<LineField> fields = {};
};

}  // namespace rhea
