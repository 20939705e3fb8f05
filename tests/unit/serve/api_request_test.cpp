// The parameters of a request: their meaning in OpenAI's API, their limits, and who may send them.
#include "rhea/chat/messages.h"
#include "rhea/core/files.h"
#include "rhea/inference/grammar/response_shape.h"
#include "rhea/serve/access_policy.h"
#include "rhea/serve/http/request_memory.h"
#include "tests/unit/serve/served_llama.h"

namespace rhea::serve {
namespace {

using Requests = ServedLlama;

TEST_F(Requests, EachSamplingParameterReachesTheEngine) {
  const ApiRequest request = chat(R"("temperature": 0.5, "top_p": 0.75, "min_p": 0.25, "top_k": 7, "seed": 11, "n": 2,
      "presence_penalty": -1, "frequency_penalty": 2, "repetition_penalty": 1.5, "logit_bias": {"9": -3})");
  ASSERT_EQ(request.sequences.size(), 2);
  const Request& first = request.sequences.front();
  EXPECT_EQ(first.sampling.temperature, 0.5);
  EXPECT_EQ(first.sampling.top_p, 0.75);
  EXPECT_EQ(first.sampling.min_p, 0.25);
  EXPECT_EQ(first.sampling.top_k, 7);
  EXPECT_EQ(first.sampling.seed, 11);
  EXPECT_NE(request.sequences.back().sampling.seed, 11);
  EXPECT_EQ(first.presence_penalty, -1);
  EXPECT_EQ(first.frequency_penalty, 2);
  EXPECT_EQ(first.repetition_penalty, 1.5);
  EXPECT_TRUE(first.logit_bias.at(0) == std::pair(9, -3.0F));
  EXPECT_EQ(chat(R"("temperature": 1e-300)").sequences.at(0).sampling.temperature, 0);
  EXPECT_EQ(chat(R"("top_k": -1)").sequences.at(0).sampling.top_k, 0);
  models_.front().defaults.sampling.top_p = 0.5;
  EXPECT_EQ(chat(R"("top_p": null)").sequences.at(0).sampling.top_p, 0.5);
}

TEST_F(Requests, PromptsAndEndTokensAreTheModels) {
  const Tokenizer& tokenizer = *models_.front().tokenizer;
  models_.front().adds_bos = true;
  const Request turn = chat(R"("n": 1)").sequences.at(0);
  EXPECT_EQ(tokenizer.decode(turn.prompt), "<|im_start|>user\nHi<|im_end|>\n<|im_start|>assistant\n");
  expect_has(tokenizer.decode(turn.end_tokens), "<|endoftext|>*<|im_end|>");
  EXPECT_TRUE(chat(R"("ignore_eos": true)").sequences.at(0).end_tokens.empty());
  const ApiRequest texts = text(R"("prompt": ["a", "<|endoftext|>b", [3]])");
  EXPECT_EQ(tokenizer.decode(texts.sequences.at(0).prompt), "<|endoftext|>a");
  EXPECT_EQ(tokenizer.decode(texts.sequences.at(1).prompt), "<|endoftext|>b");
  EXPECT_EQ(tokenizer.decode(texts.sequences.at(2).prompt), "<|unused|>");
}

TEST_F(Requests, TextBesideACallIsAThoughtOnlyWithThinking) {
  const std::vector<jinja::Value> messages = {
      make_message("user", "Tide?"),
      make_calling_message({make_tool_call("c1", "tide", jinja::Value::dictionary({}))}, "Let me look."),
      jinja::Value::dictionary({{"role", "tool"}, {"tool_call_id", "c1"}, {"content", "high"}})};
  const auto has_text = [&](const std::string& name, const std::string& thinking, const TemplateVariables& options) {
    const ChatTemplate published(name, read_file(".venv/templates/trl/chat_templates/" + name + ".jinja", 1U << 20U));
    const ChatFormat format(with_prompt_settings(published, {.thinking = thinking}, {}), *models_.front().tokenizer,
                            {{"bos_token", "<s>"}, {"eos_token", "</s>"}});
    return format.render(messages, {}, options).find("Let me look.") != std::string::npos;
  };
  EXPECT_FALSE(has_text("gemma4_v5", "false", {}));
  EXPECT_FALSE(has_text("gemma4_v5", "true", {{"enable_thinking", false}}));
  EXPECT_TRUE(has_text("gemma4_v5", "true", {}));
  EXPECT_TRUE(has_text("qwen3", "false", {}));
}

TEST(ThoughtShape, AFineTuneThatReasonsMayThinkUnderAGrammar) {
  const ChatTemplate plain("plain", "{% for m in messages %}<{{ m.role }}>{{ m.content }}{% endfor %}");
  const auto opening = [&](const std::string& thinking) {
    return thought_shape("<user>Hi<assistant>", with_prompt_settings(plain, {.thinking = thinking}, {}).source()).open;
  };
  EXPECT_EQ(opening("true"), "<think>");
  EXPECT_EQ(opening("false"), "");
}

TEST_F(Requests, WithoutReasoningAnOpenThoughtIsClosedAsInTraining) {
  ServedModel& model = models_.front();
  const ChatTemplate thinker("thinker",
                             "{% for m in messages %}{{ '<think>\\n\\n</think>\\n\\n' if m.role == 'assistant' }}{{ m.content }};"
                             "{% endfor %}{{ '<think>\\n' if add_generation_prompt }}");
  model.chat.emplace(thinker, *model.tokenizer, TemplateVariables());
  EXPECT_TRUE(chat(R"("reasoning_effort": "low")").output.in_reasoning);
  const ApiRequest request = chat(R"("reasoning_effort": "none")");
  EXPECT_EQ(model.tokenizer->decode(request.sequences.at(0).prompt), "Hi;<think>\n</think>\n\n");
  EXPECT_FALSE(request.output.in_reasoning);
}

TEST_F(Requests, TheLengthIsLimitedByTheContext) {
  const auto length = [](const ApiRequest& request) { return request.sequences.at(0).max_new_tokens; };
  EXPECT_EQ(length(text(R"("n": 1)")), 16);
  EXPECT_EQ(length(chat(R"("n": 1)")), kDefaultChatTokens);
  EXPECT_EQ(length(chat(R"("max_tokens": 5, "max_completion_tokens": 7)")), 7);
  EXPECT_EQ(length(text(R"("max_tokens": 0, "echo": true)")), 0);
  const std::string full = R"("prompt": ")" + std::string(256, 'x');
  EXPECT_EQ(length(text(full + '"')), 1);
  expect_has(rejection_of([&] { length(text(full + "x\"")); }), R"(400*"param":"prompt","code":"context_length_exceeded")");
}

struct ParameterLimit {
  const char* name;
  std::string accepted;
  std::string rejected;
};

void expect_limits(const std::function<void(const std::string&)>& parse, std::initializer_list<ParameterLimit> limits) {
  for (const ParameterLimit& limit : limits) {
    const std::string key = fmt::format(R"("{}": )", limit.name);
    SCOPED_TRACE(key + limit.rejected);
    EXPECT_EQ(rejection_of([&] { parse(key + limit.accepted); }), "accepted");
    expect_has(rejection_of([&] { parse(key + limit.rejected); }),
               fmt::format(R"(400*{}*"type":"invalid_request_error")", limit.name));
  }
}

std::string list_of_strings(int count) {
  return "[" + numbered(R"("#", )", count - 1) + R"("last"])";
}

TEST_F(Requests, ChatParametersHaveLimits) {
  const std::string parts = R"([{"role": "user", "content": [{"type": "text", "text": "Hi"}]}])";
  const std::string strict =
      R"([{"type": "function", "function": {"name": "f", "strict": true, "parameters": {"type": "string"}}}])";
  expect_limits(
      [this](const std::string& members) { return chat(members); },
      {
          {"temperature", "0", "-0.01"},
          {"temperature", "2", R"("hot")"},
          {"top_p", "1", "1.01"},
          {"min_p", "1", "1.01"},
          {"top_k", "-1", "-2"},
          {"presence_penalty", "2", "2.01"},
          {"frequency_penalty", "-2", "-2.01"},
          {"repetition_penalty", "0.01", "0"},
          {"max_tokens", "1", "0"},
          {"n", "1", "0"},
          {"n", "256", "257"},
          {"top_logprobs", "0", "1"},
          {"stop", list_of_strings(32), list_of_strings(33)},
          {"stop", '"' + std::string(256, 'x') + '"', '"' + std::string(257, 'x') + '"'},
          {"logit_bias", R"({"259": 1})", R"({"260": 1})"},
          {"logit_bias", R"({"0": 100})", R"({"0": 101})"},
          {"response_format", R"({"type": "text"})", R"({"type": "regex"})"},
          {"tool_choice", R"("auto")", R"("required")"},
          {"tools", "[]", strict},
          {"reasoning_effort", R"("low")", R"("huge")"},
          {"guided_choice", R"(["a"])", "[]"},
          {"stream", "true", R"("yes")"},
          {"echo", "null", "true"},
          {"mirostat", "null", "2"},
          {"messages", parts, "[]"},
          {"messages", parts, R"("Hi")"},
          {"messages", parts, R"([{"role": "clerk", "content": "Hi"}])"},
          {"messages", parts, R"([{"role": "user"}])"},
          {"messages", parts, R"([{"role": "user", "content": [{"type": "image_url", "image_url": {"url": "data:,"}}]}])"},
      });
}

TEST_F(Requests, TextParametersHaveLimits) {
  expect_limits([this](const std::string& members) { return text(members); },
                {
                    {"prompt", R"("")", "[]"},
                    {"prompt", "[[0]]", "[[]]"},
                    {"prompt", "[259]", "[260]"},
                    {"prompt", list_of_strings(256), list_of_strings(257)},
                    {"n", R"(128, "prompt": ["a", "b"])", R"(129, "prompt": ["a", "b"])"},
                    {"suffix", R"("")", R"("end")"},
                    {"best_of", "1", "2"},
                    {"logprobs", "20", "21"},
                    {"logprobs", R"(19, "n": 250, "max_tokens": 200)", R"(19, "n": 250, "max_tokens": 201)"},
                });
}

TEST_F(Requests, AModelIsFoundByItsName) {
  models_.emplace_back().name = "second/";
  EXPECT_EQ(find_model(models_, "").name, "tiny");
  EXPECT_EQ(find_model(models_, "second").name, "second/");
  expect_has(rejection_of([this] { find_model(models_, "tin"); }), R"(404*tiny*"code":"model_not_found")");
}

TEST(Admission, EndsAtTheLimitAndAtShutdown) {
  EngineLoop loop({}, /*max_jobs=*/2);
  const auto admit = [&loop] { loop.admit(); };
  const EngineLoop::Place first = loop.admit();
  EngineLoop::Place second = loop.admit();
  expect_has(rejection_of(admit), R"(429*"type":"rate_limit_error")");
  second.reset();
  EXPECT_EQ(rejection_of(admit), "accepted");
  loop.close();
  expect_has(rejection_of(admit), R"(503*"type":"server_error")");
}

TEST(Admission, BodiesMayTakeHalfOfTheMemory) {
  MemoryBudget budget(200'000);
  MemoryLease held(budget);
  held.hold_body(30'000);
  held.hold_body(60'000);
  EXPECT_NO_THROW(MemoryLease(budget).hold_body(40'000));
  EXPECT_THROW(MemoryLease(budget).hold_body(40'001), ApiError);
  held.hold_result(200'000);
  EXPECT_NO_THROW(MemoryLease(budget).hold_body(MemoryLease::kSmallBytes));
  EXPECT_THROW(MemoryLease(budget).hold_result(MemoryLease::kSmallBytes + 1), ApiError);
}

TEST(Admission, NeedsAKnownHostAndOriginAndTheWholeKey) {
  ServeConfig config;
  config.api_key = "key";
  config.allowed_hosts = {"Mine.test"};
  config.allowed_origins = {"https://app.test"};
  const AccessPolicy policy(config);
  const auto answer = [&policy](const char* host, const char* origin, const char* authorization) {
    return rejection_of([&] {
      policy.check_host(host);
      policy.check_origin(origin, host);
      policy.check_key(authorization);
    });
  };
  expect_has(answer("[::1]:80", "", "bearer key"), "accepted");
  expect_has(answer("localhost:80", "http://localhost:80", "Bearer key"), "accepted");
  expect_has(answer("mine.TEST", "https://app.test", "Bearer key"), "accepted");
  expect_has(answer("localhost.test", "", "Bearer key"), "403*host_not_allowed");
  expect_has(answer("localhost:80", "http://localhost:81", "Bearer key"), "403*origin_not_allowed");
  for (const char* wrong : {"", "key", "Bearer ", "Bearer ke", "Bearer keykey", "Bearer Key", "Bearer kex", "Digest key"}) {
    expect_has(answer("localhost", "", wrong), "401*invalid_api_key");
  }
}

}  // namespace
}  // namespace rhea::serve
