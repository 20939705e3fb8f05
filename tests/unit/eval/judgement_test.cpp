#include "rhea/eval/judging/judgement.h"

#include "rhea/chat/normalize/message_fields.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

namespace rhea {
namespace {

struct ShownPair {
  std::string conversation;
  std::string a;
  std::string b;
  bool has_reference = false;
};

std::string tagged_part(const std::string& question, const std::string& tag) {
  const std::size_t begin = question.find("<" + tag + ">\n") + tag.size() + 3;
  return question.substr(begin, question.find("\n</" + tag + ">") - begin);
}

AskJudge scripted_judge(const std::function<std::string(const ShownPair&)>& winner) {
  return [winner](std::span<const AskedChat> chats) {
    std::vector<ChatReply> replies;
    for (const AskedChat& chat : chats) {
      const std::string text = content_text(chat.messages.back());
      const ShownPair pair{.conversation = tagged_part(text, "conversation"),
                           .a = tagged_part(text, "response_a"),
                           .b = tagged_part(text, "response_b"),
                           .has_reference = text.find("<reference>") != std::string::npos};
      replies.push_back({.response = fmt::format(R"({{"reason": "because", "winner": "{}"}})", winner(pair))});
    }
    return replies;
  };
}

// The right answer begins with its question.
std::string winner_by_truth(const ShownPair& pair) {
  if (pair.a.starts_with(pair.conversation) == pair.b.starts_with(pair.conversation)) {
    return "tie";
  }
  return pair.a.starts_with(pair.conversation) ? "A" : "b";
}

std::vector<JudgedExample> numbered_examples(int count) {
  std::vector<JudgedExample> examples;
  examples.reserve(count);
  for (int i = 0; i < count; ++i) {
    examples.push_back(
        {.conversation = fmt::format("q{}?\n", i), .reference = fmt::format("q{}?{}", i, std::string(i + 1, '!'))});
  }
  return examples;
}

TEST(Judgement, AJudgeThatCannotTellTheReferenceGivesNoVerdict) {
  const auto passes = [](const std::function<std::string(const ShownPair&)>& winner, int examples = 30) {
    return Judgement("j", "", numbered_examples(examples), scripted_judge(winner)).has_verdict();
  };
  EXPECT_TRUE(passes(winner_by_truth));
  EXPECT_FALSE(passes(winner_by_truth, 4));
  for (const char* always : {"A", "B", "tie", "A is nice"}) {
    EXPECT_FALSE(passes([always](const ShownPair& /*pair*/) { return always; })) << always;
  }
  EXPECT_FALSE(passes([](const ShownPair& pair) { return pair.a.size() > pair.b.size() ? "A" : "B"; }));
  EXPECT_FALSE(passes([](const ShownPair& pair) { return pair.has_reference ? winner_by_truth(pair) : "tie"; }));
}

TEST(Judgement, APreferenceForOnePositionIsATie) {
  const AskJudge ask = scripted_judge([](const ShownPair& pair) { return winner_by_truth(pair) == "b" ? "B" : "A"; });
  Judgement judgement("j", "", numbered_examples(5), ask);
  const std::vector<JudgedModel> models = {{.name = "base", .responses = {"no", "q1? yes", "q2? yes", "no", "same"}},
                                           {.name = "tuned", .responses = {"q0? yes", "no", "q2? sure", "never", "same"}}};
  judgement.compare(models, ask);
  const std::vector<double> expected = {1, 0, 0.5, 0.5, 0.5};
  for (std::size_t i = 0; i < expected.size(); ++i) {
    EXPECT_EQ(judgement.score(1, i), expected[i]) << i;
    EXPECT_EQ(judgement.score(0, i), 0.5);
  }
  EXPECT_TRUE(judgement.reasons(1, 4).empty());
  EXPECT_EQ(judgement.summary().back(),
            "Against base, tuned wins 1, ties 3 and loses 1. In 2 of the ties, the judge's choice changed with the order");
}

TEST(Judgement, TheJudgeSeesAReferenceThatEitherModelHasMatched) {
  const std::vector<JudgedExample> examples = numbered_examples(5);
  Judgement judgement("j", "", examples, scripted_judge(winner_by_truth));
  const std::vector<JudgedModel> models = {{.name = "base", .responses = {"no", examples[1].reference, "", "", ""}},
                                           {.name = "tuned", .responses = {examples[0].reference, "no", "", "", ""}}};
  judgement.compare(models,
                    scripted_judge([](const ShownPair& pair) { return pair.has_reference ? winner_by_truth(pair) : "tie"; }));
  EXPECT_EQ(judgement.score(1, 0), 1);
  EXPECT_EQ(judgement.score(1, 1), 0);
}

TEST(Judgement, ASingleModelCompetesWithUnmarkedReferences) {
  std::vector<JudgedExample> examples = numbered_examples(6);
  examples[2].reference.clear();
  Judgement judgement("j", "", examples, scripted_judge(winner_by_truth));
  const std::vector<JudgedModel> alone = {{.name = "tuned", .responses = {"no", examples[1].reference, "q2? yes", "", "", ""}}};
  judgement.compare(alone,
                    scripted_judge([](const ShownPair& pair) { return pair.has_reference ? "tie" : winner_by_truth(pair); }));
  EXPECT_EQ(judgement.score(0, 0), 0);
  EXPECT_EQ(judgement.score(0, 1), 0.5);
  EXPECT_EQ(judgement.score(0, 2), 0.5);
}

TEST(Judgement, AJudgeThatStopsAnsweringLosesItsVerdict) {
  Judgement judgement("j", "", numbered_examples(5), scripted_judge(winner_by_truth));
  const std::vector<JudgedModel> alone = {{.name = "tuned", .responses = std::vector<std::string>(5, "no")}};
  judgement.compare(alone,
                    [](std::span<const AskedChat> chats) { return std::vector(chats.size(), ChatReply{.problem = "refused"}); });
  EXPECT_FALSE(judgement.has_verdict());
}

}  // namespace
}  // namespace rhea
