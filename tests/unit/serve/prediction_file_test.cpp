// The files that `rhea predict` reads and writes.
#include "rhea/serve/predict/prediction_file.h"
#include "rhea/chat/normalize/message_fields.h"

#include "tests/unit/core/messages.h"
#include "tests/unit/core/temporary_folder.h"
#include "tests/unit/pretrained/tiny_llama.h"

namespace rhea::test {
namespace {

class Predictions : public ::testing::Test {
 protected:
  Predictions() { config_.model = write_tiny_llama(folder_ / "model"); }

  void use_files(const std::string& input, const std::string& content, const std::string& output) {
    write_file(folder_ / input, content);
    config_.paths = {folder_ / input};
    config_.output = folder_ / output;
    std::filesystem::remove(config_.output);
  }

  // Saves these responses for the next rows. Returns the output, or nothing while rows remain.
  std::string save(const std::vector<std::string>& responses) {
    const PromptRows rows(config_);
    PredictionFile file(config_, "", rows);
    std::size_t saved = 0;
    rows.for_each_batch(file.rows_done(), 1, [&](const std::vector<PromptRow>& batch) {
      file.append_scored(batch, {{.response = responses[saved], .problem = batch.front().defect}});
      return ++saved < responses.size();
    });
    if (file.rows_done() < rows.size()) {
      return {};
    }
    file.finish();
    return read_file(config_.output);
  }

  std::string messages_of_saving() {
    return messages_of([this] { save({"7"}); });
  }

  std::string shown_prompt() {
    return messages_of([this] {
      const PromptRows rows(config_);
      Predictor(config_, "", at::kCPU, rows).show_prompt(rows);
    });
  }

  testing::TemporaryFolder folder_;
  PredictConfig config_;
};

TEST_F(Predictions, ACsvKeepsItsRowsAndDialect) {
  for (const auto& [input, output] : {
           std::pair{"\ufeffNr;question\r\n\"01\";Größe?\r\n;\r\n2;\"a\nb\"",
                     "\ufeffNr;question;response;prediction_note\r\n\"01\";Größe?;7;\r\n;;;\r\n2;\"a\nb\";8;"},
           {"sep=|\nTitle\n\nid|question\n1|Größe\n", "sep=|\nTitle\n\nid|question|response|prediction_note\n1|Größe|7|\n"},
           {"question\nA?\n\nB?\n\n", "question,response,prediction_note\nA?,7,\n,,\nB?,8,\n\n"},
       }) {
    use_files("in.csv", input, "out.csv");
    EXPECT_EQ(save({"7", "8"}), output);
  }
}

TEST_F(Predictions, CellsAreQuotedAndNeverFormulas) {
  for (const auto& [name, content] : {std::pair{"in.csv", "prompt\r\na\r\nb\r\n"}, {"in.txt", "a\nb\n"}}) {
    use_files(name, content, "out.csv");
    EXPECT_EQ(save({"=A1", R"(x, "y")"}), "prompt,response,prediction_note\r\na,'=A1,\r\nb,\"x, \"\"y\"\"\",\r\n");
  }
}

TEST_F(Predictions, JsonKeepsItsTextAndRowsWithoutAPrompt) {
  use_files("in.jsonl", "{\"prompt\": \"a\", \"n\": 1.10}\n{\"n\": 2}\n", "out.jsonl");
  EXPECT_THROW(save({"7", ""}), Error);
  EXPECT_EQ(read_file(config_.output),
            "{\"prompt\": \"a\", \"n\": 1.10, \"response\": \"7\", \"prediction_note\": null}\n"
            "{\"n\": 2, \"response\": null, \"prediction_note\": \"no response: it has no prompt\"}\n");
}

TEST_F(Predictions, AResumeDropsAHalfWrittenBatch) {
  use_files("in.txt", "a\nb\nc\n", "out.csv");
  save({"1", "2"});
  EXPECT_FALSE(std::filesystem::exists(config_.output));
  const std::filesystem::path saved = folder_ / "out.csv.unfinished/rows.unfinished";
  const std::string rows = read_file(saved);
  write_file(saved, rows.substr(1));
  expect_has(messages_of_saving(), "exit 2*has lost rows");
  write_file(saved, rows + "c,half of a long respo");
  EXPECT_EQ(save({"3"}), "prompt,response,prediction_note\r\na,1,\r\nb,2,\r\nc,3,\r\n");
  EXPECT_FALSE(std::filesystem::exists(saved.parent_path()));
  expect_has(messages_of_saving(), "exit 2*never overwrites");
}

TEST_F(Predictions, AResumeNeedsTheSameModelInputAndSettings) {
  use_files("in.txt", "a\nb\n", "out.csv");
  save({"1"});
  const PredictConfig first = config_;
  const auto expect_rejected = [&](const char* change) {
    SCOPED_TRACE(change);
    expect_has(messages_of_saving(), "exit 2*another model, input or settings");
    config_ = first;
  };
  config_.temperature = 1;
  expect_rejected("temperature");
  config_.max_new_tokens = 1;
  expect_rejected("length");
  config_.system = "Be brief";
  expect_rejected("system prompt");
  config_.model = write_tiny_llama(folder_ / "other", /*seed=*/2);
  expect_rejected("model");
  write_file(folder_ / "in.txt", "a\nbc\n");
  expect_rejected("input");
}

TEST_F(Predictions, ANestedRequestIsReadAsItsMessages) {
  use_files("in.jsonl", R"({"body": {"messages": [{"role": "user", "content": "Hi"}]}})", "out.csv");
  config_.column_map = {"prompt=body"};
  std::vector<jinja::Value> messages;
  PromptRows(config_).for_each_batch(0, 1, [&messages](const std::vector<PromptRow>& batch) {
    messages = batch.front().messages;
    return true;
  });
  ASSERT_EQ(messages.size(), 1);
  EXPECT_EQ(content_text(messages.front()), "Hi");
}

TEST_F(Predictions, DoubtfulPromptsAreReported) {
  const auto report_on = [this](const char* record, const std::vector<std::string>& column_map = {}) {
    use_files("in.jsonl", record, "out.csv");
    config_.column_map = column_map;
    return messages_of_saving();
  };
  expect_has(report_on(R"({"question": "When?", "passage": "It was in 1902."})"), "dataset.inputs=question,passage*wrote 1 rows");
  expect_has(report_on(R"({"question": "When?", "passage": "1902"})", {"input=pasage"}), R"(exit 2*did you mean "passage")");
  expect_has(report_on(R"({"ticket": {"messages": [{"role": "user", "content": "Hi"}], "topic": "x"}})", {"prompt=ticket"}),
             "exit 2*=ticket.messages");
  expect_has(report_on(R"({"prompt": "Hi", "Response": "Yes"})"), R"(exit 2*a column "response" already)");
  report_on(R"({"prompt": "Hi", "tools": [{"type": "function", "function": {"name": "f"}}]})");
  const PromptRows rows(config_);
  rows.for_each_batch(0, 1, [&](const std::vector<PromptRow>& batch) {
    expect_has(Predictor(config_, "", at::kCPU, rows).predict_scored(batch, [] {})->front().problem, "leaves them out");
    return false;
  });
  config_.system = "Be brief";
  expect_has(report_on(R"({"System": "Mail", "Problem": "Full"})"), "exit 2*predict.system would have no effect");
}

TEST_F(Predictions, ThePromptHasTheSystemMessageButNotTheAnswer) {
  use_files("in.csv", "question,answer\nTea?,Yes\n", "out.csv");
  config_.system = "Be brief";
  expect_has(shown_prompt(), R"(system\nBe brief<|im_end|>\n<|im_start|>user\nTea?<|im_end|>\n<|im_start|>assistant\n")");
}

}  // namespace
}  // namespace rhea::test
