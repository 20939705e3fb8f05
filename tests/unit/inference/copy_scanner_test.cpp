#include "rhea/inference/grammar/copy_scanner.h"

#include "rhea/inference/grammar/copy_grammar.h"

#include <gtest/gtest.h>

#include <algorithm>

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

// The oracle is accept(), which tries a single token.
TEST(CopyGrammar, MasksExactlyTheRejectedTokens) {
  const std::vector<std::string> pieces = {"", "a", "b", ":", " ", "\n", "x"};
  std::vector<std::string> texts;
  for (std::size_t i = 0; i < 343; ++i) {
    texts.push_back(pieces[i % 7] + pieces[i / 7 % 7] + pieces[i / 49]);
  }
  const auto vocabulary = std::make_shared<const CopyVocabulary>(texts, std::vector<std::int32_t>{0});
  const auto shape = std::make_shared<const LinesShape>(LinesShape{
      {{.name = "a", .key = "a:", .is_required = true}, {.name = "b", .key = "b:", .choices = {{.labels = {"ab", "x"}}}}}});
  const auto grammar = with_copies(lines_grammar(LinesSource(shape, {}, {}, ""), vocabulary),
                                   LinesSource(shape, {}, std::vector<std::string>{"a"}, "xa b ax"), vocabulary);
  const std::vector<std::int32_t> response = {1, 3, 4, 6, 1, 5, 2, 3, 4, 1, 2};  // "a: xa\nb: ab"
  for (std::size_t length = 0; length <= response.size(); ++length) {
    const auto state_after_prefix = [&] {
      auto state = grammar->start();
      EXPECT_TRUE(std::ranges::all_of(std::span(response).first(length), [&](std::int32_t id) { return state->accept(id); }));
      return state;
    };
    std::vector<float> logits(texts.size() + 2);
    state_after_prefix()->mask(logits);
    for (std::int32_t token = 0; token < std::ssize(logits); ++token) {
      ASSERT_EQ(logits[token] == 0, state_after_prefix()->accept(token)) << length << " " << token;
    }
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
