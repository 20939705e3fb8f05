// Calls whose arguments are bare text are scored by the schemas of their tools.
#include "rhea/eval/tasks/record_tools.h"

#include "rhea/chat/response_format.h"
#include "rhea/eval/scores/judge.h"
#include "rhea/eval/scores/structured_scores.h"
#include "rhea/eval/tasks/answers.h"
#include "rhea/finetune/grpo/reward_metric.h"
#include "rhea/tokenizers/training/train_bpe.h"
#include "rhea/train/build_dataset.h"
#include "tests/unit/tokenizers/fixtures.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

namespace rhea {
namespace {

class BareArguments : public testing::Test {
 protected:
  static constexpr const char* kTemplate =
      "{% if tools %}{{ tools | tojson }}{% endif %}{% for m in messages %}<{{ m.role }}>{{ m.content or '' }}"
      "{% for c in m.tool_calls %}<tool_call>\n<function={{ c.function.name }}>\n"
      "{% for k, v in c.function.arguments.items() %}<parameter={{ k }}>\n{{ v if v is string else v | tojson }}\n</parameter>\n"
      "{% endfor %}</function>\n</tool_call>{% endfor %}<|im_end|>{% endfor %}{% if add_generation_prompt %}<assistant>{% endif "
      "%}";

  static std::string tools_with(std::string_view type) {
    return fmt::format(R"([{{"type": "function", "function": {{"name": "f", "description": "Does it", )"
                       R"("parameters": {{"type": "object", "properties": {{"a": {{"type": "{}"}}}}}}}}}}])",
                       type);
  }

  // Makes the task of one record, which expects a call with this JSON as its argument.
  void expect_argument(std::string_view value, const std::string& own_tools) {
    dataset.format = "chat";
    dataset.path = {folder.path() / "data.jsonl"};
    dataset.chat_template = folder.path() / "own.jinja";
    dataset.cache_folder = folder.path() / "cache";
    write_file_atomically(dataset.chat_template, kTemplate);
    write_file_atomically(
        dataset.path.front(),
        fmt::format(R"({{{}"messages": [{{"role": "user", "content": "Go"}}, {{"role": "assistant", "content": "", )"
                    R"("tool_calls": [{{"type": "function", "function": {{"name": "f", "arguments": {{"a": {}}}}}}}]}}]}})",
                    own_tools.empty() ? "" : R"("tools": )" + own_tools + ", ", value));
    task = document_task(build_dataset(dataset, *tokenizer).corpora, {}, *tokenizer, {}, {end()},
                         document_scoring(dataset, *tokenizer));
  }

  [[nodiscard]] std::int32_t end() const { return tokenizer->encode_located("<|im_end|>").front().id; }

  [[nodiscard]] Outcome judged(const std::string& written) const {
    std::vector<std::int32_t> ids =
        tokenizer->encode("<tool_call>\n<function=f>\n<parameter=a>\n" + written + "\n</parameter>\n</function>\n</tool_call>");
    ids.push_back(end());
    ExampleResults results;
    Completion& completion = results.response.emplace();
    completion.reason = FinishReason::kEndToken;
    for (const std::int32_t id : ids) {
      completion.tokens.push_back({.id = id});
    }
    Outcome outcome = Judge(task, *tokenizer).outcome(task.example(0, kUnlimitedContext), results);
    add_structured_scores(task, {&outcome, 1});
    return outcome;
  }

  test::Folder folder;
  std::unique_ptr<Tokenizer> tokenizer =
      folder.load(train_bpe([](std::string& /*text*/) { return false; }, {.vocab_size = 257, .special_tokens = {"<|im_end|>"}}));
  DatasetConfig dataset;
  Task task;
};

TEST_F(BareArguments, AStringKeepsItsSpelling) {
  dataset.tools = tools_with("number");  // which the record's own replace
  expect_argument(R"("3.0")", tools_with("string"));
  EXPECT_TRUE(judged("3.0").correct);
  EXPECT_FALSE(judged("3").correct);
}

TEST_F(BareArguments, ANumberHasManySpellings) {
  expect_argument("19.9", tools_with("number"));
  EXPECT_TRUE(judged("19.90").correct);
  EXPECT_FALSE(judged("19.8").correct);
}

TEST_F(BareArguments, ScoresAndRewardsKnowTheDefaultTools) {
  dataset.tools = tools_with("string");
  expect_argument(R"("3.0")", "");
  const Outcome outcome = judged("3");
  EXPECT_FALSE(outcome.correct);
  const Rollout rollout = rollout_of(task, 0, outcome, *tokenizer, kUnlimitedContext);
  EXPECT_EQ(rollout.reference, R"(<tool_call>{"name":"f","arguments":{"a":"3.0"}}</tool_call>)");
  EXPECT_EQ(rollout.response, R"(<tool_call>{"name":"f","arguments":{"a":"3"}}</tool_call>)");
}

}  // namespace
}  // namespace rhea
