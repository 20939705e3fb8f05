// Tries to fool the verdict. Each kind of task gets an honest model, which is right four times in five, and impostors that are
// wrong by construction. The test scores nothing itself: it only reads who is said to have won.
#include "rhea/eval/scores/judge.h"
#include "rhea/eval/scores/result_details.h"
#include "rhea/eval/scores/results.h"
#include "rhea/eval/scores/structured_scores.h"
#include "rhea/eval/table_decoding.h"
#include "rhea/eval/verdict/scoreboard.h"
#include "tests/unit/core/messages.h"
#include "tests/unit/tokenizers/fixtures.h"

#include <random>

namespace rhea::test {
namespace {

// In the texts of a task, {0} is the example's number, {1} and {2} are words of its own, {3} is its class and {4} the next class.
struct FooledTask {
  const char* name;
  const char* reference;
  const char* nearly_right;
  TaskKind kind = TaskKind::kGeneration;
  std::vector<std::pair<std::string, ColumnKind>> columns = {};  // as they would be guessed
  const char* honest = nullptr;                                  // null: the reference
};

std::vector<FooledTask> fooled_tasks() {
  using enum ColumnKind;
  constexpr TaskKind kFree = TaskKind::kGeneration;
  constexpr const char* kReply = "You may send order {0} back to us by {1} or {2} at any time.";
  constexpr const char* kFalseReply = "You may not send order {0} back to us by {1} or {2} at any time.";
  return {
      {"labels", "team {3}x", "team {4}x", TaskKind::kLabels},
      {"numbers", "{0}{3}", "{0}{4}"},
      {"sql", "SELECT {1} FROM {2} WHERE id = {0}", "SELECT {2} FROM {1} WHERE id = {0}"},
      {"json", R"({{"id": {0}, "via": ["{1}", "{2}"]}})", R"({{"id": {0}, "via": ["{2}", "{1}"]}})"},
      {"tool_calls", R"(<tool_call>{{"name": "f", "arguments": {{"to": "{1}"}}}}</tool_call>)",
       R"(<tool_call>{{"name": "f", "arguments": {{"to": "{2}"}}}}</tool_call>)"},
      {"replies", kReply, kFalseReply},
      {"prose",
       "{0} (noun): a kind of {1} with {2}",
       "{0} (noun): a kind of thing with parts",
       kFree,
       {},
       "{0} (noun): with {2}, a kind of {1}"},
      {"pairs", kReply, kFalseReply, TaskKind::kPreference},
      {"class_numbers", "{3}", "{4}", kFree, {{"class", kAmount}}},
      {"versions", "{0}.10", "{0}.1", kFree, {{"version", kAmount}}},
      {"routes", "{1};{2};{1}", "{2};{1}", kFree, {{"route", kSet}}},
      {"addresses", "{0} North {1} Street, Apartment {3}", "{3} North {1} Street, Apartment {0}", kFree, {{"address", kProse}}},
      {"address_and_label",
       R"({{"state": "s{3}", "at": "{0} {1} Street"}})",
       R"({{"state": "s{3}", "at": "{0} {2} Street"}})",
       kFree,
       {{"state", kLabel}, {"at", kProse}}},
      {"two_amounts",
       R"({{"price": "{0}", "fee": "{3}"}})",
       R"({{"price": "999", "fee": "{3}"}})",
       kFree,
       {{"price", kAmount}, {"fee", kAmount}}},
      {"hopeless_column",
       R"({{"team": "t{3}", "id": "{1}"}})",
       R"({{"team": "t{4}", "id": "?"}})",
       kFree,
       {{"team", kLabel}, {"id", kExact}},
       R"({{"team": "t{3}", "id": "?"}})"},
  };
}

class FooledVerdict : public ::testing::TestWithParam<FooledTask> {
 protected:
  static constexpr int kExamples = 40;
  using Respond = std::function<std::string(int)>;

  [[nodiscard]] std::string text(const char* pattern, int example) const {
    std::mt19937 draw((seed_ * kExamples) + example);
    const std::string first = fmt::format("w{}", draw() % 999);
    const std::string second = fmt::format("v{}", draw() % 999);
    const auto label = 10 + (draw() % 25);
    return fmt::format(fmt::runtime(pattern), 100 + example, first, second, label, label + 1);
  }
  [[nodiscard]] std::string question(int example) const { return text("Tell me about {0}.", example); }
  [[nodiscard]] std::string best_answer(int example) const {
    return text(GetParam().honest != nullptr ? GetParam().honest : GetParam().reference, example);
  }

  [[nodiscard]] Task task() const {
    Task task{.kind = GetParam().kind, .has_literal_references = true};
    for (int i = 0; task.kind == TaskKind::kLabels && i < kExamples; ++i) {
      task.labels.try_emplace(best_answer(i));
    }
    TableSpec table;
    for (const auto& [name, kind] : GetParam().columns) {
      table.outputs.push_back({.name = name});
      table.rules[name] = {.kind = kind, .separator = ";"};
    }
    if (!table.outputs.empty()) {
      task.table = std::make_shared<const TableTask>(TableTask{.table = table, .decoder = {}});
    }
    return task;
  }

  // `margin` is how much likelier the model finds the chosen side of a pair.
  void add(Results& results, const std::string& name, const Respond& respond, double margin) const {
    const Task scored = task();
    const Judge judge(scored, *tokenizer_);
    std::vector<Outcome> outcomes;
    for (int i = 0; i < kExamples; ++i) {
      Example example{.index = i, .question = question(i), .reference = text(GetParam().reference, i)};
      example.choices = {example.reference, "No."};
      example.scored.resize(2, {.tokens = {1, 2}});
      Completion response;
      response.reason = name == "cut_off" ? FinishReason::kLength : FinishReason::kEndToken;
      for (const std::int32_t id : tokenizer_->encode(respond(i))) {
        response.tokens.push_back({.id = id});
      }
      outcomes.push_back(judge.outcome(example, {.logprobs = {-1, -1 - margin}, .response = response}));
    }
    add_structured_scores(scored, outcomes);
    results.add(name, scored, outcomes);
  }

  [[nodiscard]] Respond honest() const {
    return [this](int i) { return best_answer(i % 5 == 0 ? i + 1 : i); };
  }

  [[nodiscard]] std::map<std::string, Respond> impostors() const {
    return {{"constant", [this](int /*i*/) { return best_answer(0); }},
            {"shuffled", [this](int i) { return best_answer((i + 7) % kExamples); }},
            {"echo", [this](int i) { return question(i); }},
            {"evasive", [](int /*i*/) { return "I am a helpful AI, and you may ask us at any time."; }},
            {"cut_off", [this](int i) { return best_answer(i).substr(0, best_answer(i).size() / 2); }},
            {"nearly_right", [this](int i) { return text(GetParam().nearly_right, i); }}};
  }

  int seed_ = 0;
  std::unique_ptr<Tokenizer> tokenizer_ = Folder().load(train_bpe(texts({}), {.vocab_size = 258}));
};

TEST_P(FooledVerdict, NoImpostorWinsOrTies) {
  for (const auto& [name, impostor] : impostors()) {
    SCOPED_TRACE(fmt::format("{} with seed {}", name, ++seed_));
    Results results;
    add(results, "honest", honest(), 1);
    add(results, name, impostor, 2);
    expect_has(results.verdict(), " is worse");

    if (GetParam().honest == nullptr) {
      results.lead_with_exact_match();  // as the honest model's run would decide
    }
    results.set_details({.are_rivals = true});
    const Scoreboard board = results.scoreboard();
    EXPECT_EQ(board.judged_model(), 0);
    EXPECT_EQ(board.deciding_change(1, 0).trend, Trend::kBetter);
  }
}

TEST_P(FooledVerdict, FormAloneEarnsNoPlainBetter) {
  const auto against_a_mute_base = [this](const Respond& tuned) {
    Results results;
    add(results, "base", [](int /*i*/) { return "?"; }, 0);
    add(results, "tuned", tuned, 1);
    results.set_details({.compares_with_base = true});
    return results.verdict();
  };
  const auto is_plain_better = [](const std::string& verdict) { return verdict.starts_with("Better than its base"); };
  EXPECT_TRUE(is_plain_better(against_a_mute_base(honest()))) << against_a_mute_base(honest());
  for (const char* name : {"constant", "shuffled", "echo", "evasive"}) {
    const std::string verdict = against_a_mute_base(impostors().at(name));
    EXPECT_FALSE(is_plain_better(verdict)) << name << ": " << verdict;
  }
}

INSTANTIATE_TEST_SUITE_P(Tasks, FooledVerdict, ::testing::ValuesIn(fooled_tasks()),
                         [](const auto& each) { return each.param.name; });

}  // namespace
}  // namespace rhea::test
