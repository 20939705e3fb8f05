// Every template that TRL ships trains a chat the same way in each of its spellings.
#include "rhea/chat/chat_renderer.h"
#include "rhea/chat/messages.h"
#include "rhea/chat/prompt_settings.h"
#include "rhea/core/failure.h"
#include "tests/unit/data/rows.h"
#include "tests/unit/data/user_data.h"

namespace rhea {
namespace {

constexpr std::string_view kTools =
    R"([{"type":"function","function":{"name":"tide","parameters":{"type":"object","properties":{"port":{"type":"string"}}}}}])";

class PublishedTemplates : public test::UserData {
 protected:
  // Selects each template in turn.
  void for_each_template(const std::function<void(const std::string&)>& check) {
    options_.thinking = "true";
    for (const auto& entry : std::filesystem::directory_iterator(".venv/templates/trl/chat_templates")) {
      if (const std::string name = entry.path().stem(); entry.path().extension() == ".jinja") {
        use_template(name);
        SCOPED_TRACE(name);
        check(name);
      }
    }
  }

  std::vector<Sample> samples_of(std::string record) {
    options_.name = "chat";
    const std::string place = "a record";
    return build_sample_format(options_, *tokenizer_, folder_ / "model")->read_samples(JsonParser().parse(place, record)).samples;
  }

  // Returns the texts with their targets between bars, or the error.
  std::string shown(const std::string& record) {
    std::string all;
    const auto error = failure_of([&] {
      for (Sample& sample : samples_of(record)) {
        std::vector<TextSpan> targets = sample.targets.value_or(std::vector<TextSpan>());
        for (auto span = targets.rbegin(); span != targets.rend(); ++span) {
          sample.text.insert(span->end, "¦").insert(span->begin, "¦");
        }
        all += sample.text + "\n=====\n";
      }
    });
    return error ? "error: " + *error : all;
  }
};

std::string asked(const std::string& response, std::string_view more = "") {
  return fmt::format(R"({{"messages":[{{"role":"user","content":"Tide?"}},{{"role":"assistant",{}}}]{}}})", response, more);
}

std::string call_with(std::string_view arguments, std::string_view id = "call00001") {
  return fmt::format(R"({{"id":"{}","type":"function","function":{{"name":"tide","arguments":{}}}}})", id, arguments);
}

TEST_F(PublishedTemplates, ArgumentsAreTheSameAsTextAndAsAnObject) {
  int with_calls = 0;
  for_each_template([&](const std::string&) {
    const auto with = [&](std::string_view arguments) {
      return shown(
          asked(fmt::format(R"("content":null,"tool_calls":[{}])", call_with(arguments)), fmt::format(R"(,"tools":{})", kTools)));
    };
    const std::string of_object = with(R"({"port":"Cork"})");
    if (of_object.starts_with("error")) {
      EXPECT_THAT_SAYS(of_object, "tools");
    } else {
      EXPECT_EQ(with(R"("{\"port\":\"Cork\"}")"), of_object);
      ++with_calls;
    }
  });
  EXPECT_GT(with_calls, 40);
}

TEST_F(PublishedTemplates, ReasoningIsTheSameInEachField) {
  for_each_template([&](const std::string&) {
    const std::string within = shown(asked(R"("content":"<think>\nLook it up.\n</think>\n\nHigh.")"));
    EXPECT_THAT_SAYS(within, "Look it up.");
    for (const char* field : {"reasoning_content", "reasoning", "thinking"}) {
      EXPECT_EQ(shown(asked(fmt::format(R"("content":"High.","{}":"Look it up.")", field))), within);
    }
    EXPECT_EQ(shown(asked(R"("content":"<think> Look it up.</think>High.")")), within);
  });
}

TEST_F(PublishedTemplates, ARecordWithoutReasoningClosesTheOpenThought) {
  use_template("deepseek_r1_distill");
  options_.thinking = "true";
  EXPECT_THAT_SAYS(shown(asked(R"("content":"High.","reasoning":"Hm.")", R"(,"reasoning_effort":"none")")),
                   "<think>\n¦</think>High.");
}

TEST_F(PublishedTemplates, OrdinaryRecordsTrainGptOss) {
  use_template("gptoss");
  options_.thinking = "template";
  const std::string calls = fmt::format(R"("content":"Wait.","reasoning":"Hm.","tool_calls":[{},{}]}},
      {{"role":"tool","tool_call_id":"b","content":"low"}},{{"role":"tool","tool_call_id":"a","content":"high")",
                                        call_with(R"({"port":"Cork"})", "a"), call_with(R"({"port":"Sligo"})", "b"));
  const std::string text = shown(asked(calls, fmt::format(R"(,"tools":{},"reasoning_effort":"low")", kTools)));
  std::size_t at = 0;
  for (const char* part : {"Reasoning: low", "Hm.\n\nWait.", "Cork", "\"high\"", "Sligo", "\"low\""}) {
    at = text.find(part, at);
    ASSERT_NE(at, std::string::npos) << part << " in " << text;
  }
  EXPECT_THAT_SAYS(shown(R"({"chat_template_kwargs":{"reasoning_effort":"high"},"messages":[{"role":"system","content":"A."},
      {"role":"developer","content":"B."},{"role":"user","content":"?"},{"role":"assistant","content":"!"}]})"),
                   "A.\n\nB.");
}

TEST_F(PublishedTemplates, AMentionedTagStaysInTheAnswer) {
  options_.thinking = "false";
  for (const char* name : {"gptoss", "qwen3", "gemma4_v5", "glm4moe", "llama3_2"}) {
    use_template(name);
    EXPECT_THAT_SAYS(shown(asked(R"("content":"It ends with </think> and goes on.")")), "It ends with </think> and goes on.");
  }
}

TEST_F(PublishedTemplates, NoResponseIsTrainedBehindALaterSystemMessage) {
  use_template("gemma3");
  const auto answered = [](std::string_view first) {
    return fmt::format(R"([{{"role":"user","content":"Tide?"}},{{"role":"assistant","content":"{}"}},)"
                       R"({{"role":"system","content":"Be brief."}},{{"role":"user","content":"Now?"}},)"
                       R"({{"role":"assistant","content":"Soon."}}])",
                       first);
  };
  for (const char* thinking : {"false", "verbatim"}) {
    options_.thinking = thinking;
    const std::string text = shown(fmt::format(R"({{"messages":{}}})", answered("High.")));
    EXPECT_LT(text.find("¦High."), text.find("Be brief.")) << text;
    EXPECT_THAT_SAYS(text, "¦Soon.");
  }
  format_ = "preference";
  options_.train_on = TrainOn::kLast;
  EXPECT_SAYS(read(fmt::format(R"({{"chosen":{},"rejected":{}}})", answered("High."), answered("Low."))),
              "moves a later system message");
}

TEST_F(PublishedTemplates, TheExamplesOfAChatShareARow) {
  use_template("qwen3");
  options_.thinking = "true";
  constexpr int kChats = 20;
  std::string chats;
  for (int i = 0; i < kChats; ++i) {
    const std::string turn =
        fmt::format(R"({{"role":"user","content":"Tide {}?"}},{{"role":"assistant","content":"High.","reasoning":"Moon."}})", i);
    chats += fmt::format("{{\"messages\":[{0},{0},{0}]}}\n", turn);
  }
  read(chats);
  ASSERT_EQ(corpus_->num_documents(), 3 * kChats);
  DataLoaderOptions options;
  options.packing = Packing::kGreedy;
  options.seq_len = 1024;
  options.local_batch_size = 1;
  options.document_mask = true;
  options.shuffle = true;
  options.epochs = 1;
  std::map<std::vector<std::int64_t>, std::vector<std::size_t>> rows_by_beginning;
  const std::vector<test::Row> rows = test::global_rows(corpus_, options, test::kAllSteps);
  for (std::size_t row = 0; row < rows.size(); ++row) {
    const auto& [tokens, labels, starts] = rows[row];
    for (const std::int32_t start : std::set(starts.begin(), starts.end())) {
      if (tokens[start] == tokens[0]) {  // not padding
        rows_by_beginning[{tokens.begin() + start, tokens.begin() + start + 30}].push_back(row);
      }
    }
  }
  ASSERT_EQ(rows_by_beginning.size(), kChats);
  for (const auto& [beginning, places] : rows_by_beginning) {
    EXPECT_EQ(places, std::vector(3, places.front()));
  }
}

TEST_F(PublishedTemplates, ToolsWithoutAPlaceAreAnError) {
  use_template("gemma3");
  EXPECT_THAT_SAYS(shown(asked(R"("content":"High.")", fmt::format(R"(,"tools":{})", kTools))), "has no place for \"tools\"");
}

}  // namespace
}  // namespace rhea
