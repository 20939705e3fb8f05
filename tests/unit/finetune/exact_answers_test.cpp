#include "rhea/finetune/selection/exact_answers.h"

#include <gtest/gtest.h>

namespace rhea {
namespace {

TEST(ExactAnswers, AreReproducedUnlessTheyAreOneStockReply) {
  std::vector<Outcome> queries;
  std::vector<Outcome> chats;
  for (int i = 0; i < 40; ++i) {
    queries.push_back({.reference = std::to_string(i), .correct = i < 20});
    chats.push_back({.reference = i < 20 ? "Sorry." : std::to_string(i), .correct = i < 20});
  }
  EXPECT_TRUE(reproduces_references(queries));
  EXPECT_FALSE(reproduces_references(chats));
}

}  // namespace
}  // namespace rhea
