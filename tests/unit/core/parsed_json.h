// JSON for tests, which compiles much faster than nlohmann's.
#pragma once

#include "rhea/core/json_view.h"

#include <string>
#include <utility>

namespace rhea::test {

class ParsedJson {
 public:
  explicit ParsedJson(std::string text, std::string source = "test")
      : source_(std::move(source)), text_(std::move(text)), top_(parser_.parse(source_, text_)) {}

  [[nodiscard]] const JsonView& top() const { return top_; }

 private:
  std::string source_;
  std::string text_;
  JsonParser parser_;
  JsonView top_;
};

}  // namespace rhea::test
