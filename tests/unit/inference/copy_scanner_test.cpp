#include "rhea/inference/grammar/copy_scanner.h"

#include <gtest/gtest.h>

namespace rhea {
namespace {

bool is_copied_from(std::string_view input, std::string_view response, const std::vector<std::string>& keys = {"a"},
                    const ThoughtShape& thought = {}) {
  const CopySource source(input, keys, thought);
  CopyScanner scanner(source);
  return scanner.append(response) && scanner.may_end();
}

TEST(CopyScanner, TakesWholeWordsOfTheInput) {
  for (const std::string copy : {"New York", "to", "19", "pm", "19pm.", "京"}) {
    EXPECT_TRUE(is_copied_from("東京 to New York, 19pm.", R"({"a": ")" + copy + R"("})")) << copy;
    EXPECT_TRUE(is_copied_from("東京 to New York, 19pm.", " " + copy + "\n", {})) << copy;
  }
  for (const std::string copy : {"", "new", "New Yo", "ork", "1", "9pm", "to York", "\xE6\x9D"}) {
    EXPECT_FALSE(is_copied_from("東京 to New York, 19pm.", R"({"a": ")" + copy + R"("})")) << copy;
    EXPECT_FALSE(is_copied_from("東京 to New York, 19pm.", copy, {})) << copy;
  }
}

TEST(CopyScanner, MayCollapseWhiteSpace) {
  EXPECT_TRUE(is_copied_from("in New \n York", R"({"a": "New York"})"));
  EXPECT_FALSE(is_copied_from("in New \n York", "York\xFFin", {}));
}

TEST(CopyScanner, FollowsEscapes) {
  EXPECT_TRUE(is_copied_from("say \"x\"\ny\\", R"({"a": "\"x\"\ny\\"})"));
  EXPECT_FALSE(is_copied_from("x\ny", R"({"a": "ny"})"));
}

TEST(CopyScanner, RestrictsOnlyItsKeysAtTheTopLevel) {
  EXPECT_TRUE(is_copied_from("x", R"({"b": "\"a\": \"y", "c": [{"a": "y"}], "a": null})"));
  EXPECT_FALSE(is_copied_from("x", R"({"b": "{", "c": [1], "a" : "y"})"));
}

TEST(CopyScanner, RestrictsNumbers) {
  EXPECT_TRUE(is_copied_from("12.5 kg", R"({"a": 12.5, "b": 3})"));
  EXPECT_FALSE(is_copied_from("12.5 kg", R"({"a": 1})"));
}

TEST(CopyScanner, LeavesThoughtsFree) {
  const ThoughtShape optional{.close = "</think>", .open = "<think>"};
  EXPECT_TRUE(is_copied_from("x", R"(<think>{"a": "y</think> {"a": "x"})", {"a"}, optional));
  EXPECT_FALSE(is_copied_from("x", R"({"a": "y"})", {"a"}, optional));
  EXPECT_TRUE(is_copied_from("x", "y</think>\n\nx", {}, {.close = "</think>"}));
  EXPECT_FALSE(is_copied_from("x", "x</think>y", {}, {.close = "</think>"}));
}

}  // namespace
}  // namespace rhea
