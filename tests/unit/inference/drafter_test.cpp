#include "rhea/inference/drafter.h"

#include "rhea/inference/engine.h"
#include "rhea/inference/grammar/schema_examples.h"

#include <gtest/gtest.h>

namespace rhea {
namespace {

// Its responses are: key 10 11, colon 1, a value, comma 2, key 20 21, colon 1, a value, end 3.
class TwoKeys : public Grammar {
 public:
  TwoKeys() {
    for (std::int32_t value = 100; value < 112; ++value) {
      examples_.responses.push_back({10, 11, 1, value, 2, 20, 21, 1, value + 50, 3});
    }
  }

  [[nodiscard]] std::unique_ptr<GrammarState> start() const override { return nullptr; }
  [[nodiscard]] const SchemaExamples* examples() const override { return &examples_; }

 private:
  SchemaExamples examples_ = {.key_ends = {1}};
};

TEST(Drafter, ProposesTheKeysOfASchemaUpToTheNextValue) {
  const Request request{.prompt = {50}, .end_tokens = {3}, .grammar = std::make_shared<TwoKeys>()};
  Drafter drafter;
  EXPECT_EQ(drafter.propose(request, std::vector{50}, 3, 1), (std::vector{10, 11, 1}));
  EXPECT_EQ(drafter.propose(request, std::vector{50, 10, 11, 1, 77}, 9, 6), (std::vector{2, 20, 21, 1}));
  EXPECT_TRUE(drafter.propose(request, std::vector{50, 10, 11, 1, 77, 2, 20, 21, 1, 78}, 9, 1).empty());
}

TEST(Drafter, StopsLookingUpWhatTheModelDoesNotRepeat) {
  const Request request{.prompt = {5, 6, 7}};
  const std::vector tokens = {5, 6, 7, 5};
  Drafter drafter;
  EXPECT_EQ(drafter.propose(request, tokens, 2, 1), (std::vector{6, 7}));
  for (int i = 0; i < 5; ++i) {
    drafter.observe(request, tokens, 9);
  }
  EXPECT_TRUE(drafter.propose(request, tokens, 2, 1).empty());
}

}  // namespace
}  // namespace rhea
