#include "rhea/inference/engine.h"

#include "rhea/core/error.h"
#include "rhea/inference/cache_size.h"
#include "rhea/inference/generate.h"
#include "tests/unit/models/tiny_models.h"

#include <ATen/ops/tensor.h>
#include <c10/core/GradMode.h>
#include <gtest/gtest.h>

#include <cmath>

namespace rhea {
namespace {

using Tokens = std::vector<std::int32_t>;

// Prompts of one family have their first 40 tokens in common.
Tokens prompt_of(int length, int variant, int family = 0) {
  Tokens tokens(length);
  for (int i = 0; i < length; ++i) {
    tokens[i] = (i * i + 7 * family + (i < 40 ? 0 : variant * (i + 1))) % static_cast<int>(kTinyVocab);
  }
  return tokens;
}

// The oracle: one forward pass without a cache. Row i predicts token i + 1.
at::Tensor plain_logprobs(Model& model, const Tokens& tokens) {
  const c10::NoGradGuard no_grad;
  return model.logits(model.hidden_states({at::tensor(tokens, at::kLong).unsqueeze(0), {}}))[0].log_softmax(-1);
}

std::vector<Completion> complete(Engine& engine, std::vector<Request> requests) {
  std::vector<Completion> completions(requests.size());
  for (std::size_t i = 0; i < requests.size(); ++i) {
    requests[i].on_finish = [&completions, i](Completion completion) { completions[i] = std::move(completion); };
    engine.submit(requests[i]);
  }
  while (engine.step()) {
  }
  return completions;
}

Tokens ids_of(const Completion& completion) {
  Tokens ids;
  for (const ScoredToken& token : completion.tokens) {
    ids.push_back(token.id);
  }
  return ids;
}

void expect_plain_scores(Model& model, const Request& request, const Completion& completion) {
  Tokens tokens = request.prompt;
  std::vector<ScoredToken> scored = completion.prompt;
  for (const ScoredToken& token : completion.tokens) {
    EXPECT_TRUE(token.is_greedy);
    tokens.push_back(token.id);
    scored.push_back(token);
  }
  ASSERT_EQ(std::ssize(scored), std::ssize(request.prompt) - request.score_from + request.max_new_tokens);
  const at::Tensor expected = plain_logprobs(model, tokens);
  for (std::int64_t i = 0; i < std::ssize(scored); ++i) {
    const at::Tensor row = expected[request.score_from + i - 1];
    ASSERT_NEAR(scored[i].logprob, row[tokens[request.score_from + i]].item<float>(), 1e-4);
    EXPECT_EQ(scored[i].is_greedy, row.argmax().item<int>() == scored[i].id);
    EXPECT_EQ(scored[i].top.at(1).first, std::get<1>(row.topk(2))[1].item<int>());
  }
}

// Drafts are right, wrong from some token on, too short, or go on after the end.
TEST(Engine, ADraftChangesNoOutputAndSavesTheDecodingSteps) {
  const auto model = tiny_model("llama");
  const Request plain{.prompt = prompt_of(45, 1), .max_new_tokens = 20};
  Engine oracle(*model);
  const Tokens right = ids_of(complete(oracle, {plain})[0]);
  std::vector<Request> requests(6, plain);
  for (Request& request : requests) {
    request.draft = right;
  }
  requests[1].draft[0] = (right[0] + 1) % kTinyVocab;
  requests[2].draft[7] = (right[7] + 1) % kTinyVocab;
  requests[3].draft[19] = (right[19] + 1) % kTinyVocab;
  requests[4].draft.resize(5);
  requests[5].draft.resize(26, 1);
  for (const EngineOptions options : {EngineOptions{}, {.step_tokens = 7}, {.step_tokens = 50, .cache_tokens = 75}}) {
    Engine engine(*model, options);
    const std::vector<Completion> completions = complete(engine, requests);
    for (std::size_t i = 0; i < requests.size(); ++i) {
      EXPECT_EQ(ids_of(completions[i]), right) << i;
      Tokens tokens = plain.prompt;
      tokens.insert(tokens.end(), requests[i].draft.begin(), requests[i].draft.end());
      const at::Tensor expected = plain_logprobs(*model, tokens).narrow(0, 44, std::ssize(requests[i].draft));
      ASSERT_EQ(completions[i].draft.size(), requests[i].draft.size());
      for (std::int64_t k = 0; k < expected.size(0); ++k) {
        EXPECT_NEAR(completions[i].draft[k].logprob, expected[k][requests[i].draft[k]].item<float>(), 1e-4);
      }
    }
  }
  Engine engine(*model);
  engine.submit(requests[0]);
  EXPECT_TRUE(engine.step());
  EXPECT_FALSE(engine.step());

  Request ending = requests[0];
  ending.end_tokens = {right[3]};
  const Completion ended = complete(engine, {ending})[0];
  EXPECT_EQ(ids_of(ended), Tokens(right.begin(), std::ranges::find(right, right[3]) + 1));
  EXPECT_EQ(ended.reason, FinishReason::kEndToken);
  ending.sampling.temperature = 1;
  EXPECT_THROW(engine.submit(ending), UsageError);
}

class EngineOfModel : public testing::TestWithParam<const char*> {};

TEST_P(EngineOfModel, MatchesAPlainForwardPassHoweverItSchedules) {
  const auto model = tiny_model(GetParam());
  std::vector<Request> requests;
  requests.reserve(10);
  for (int i = 0; i < 9; ++i) {
    requests.push_back({.prompt = prompt_of(2 + i * i * 3, i, i % 2),
                        .max_new_tokens = i % 3 == 0 ? 0 : 30,
                        .score_from = 1 + i,
                        .top_logprobs = 2});
  }
  requests.push_back(requests[5]);
  for (const EngineOptions options :
       {EngineOptions{}, {.max_requests = 3, .step_tokens = 7}, {.step_tokens = 100, .cache_tokens = 224}}) {
    Engine engine(*model, options);
    const std::vector<Completion> completions = complete(engine, requests);
    for (std::size_t i = 0; i < requests.size(); ++i) {
      expect_plain_scores(*model, requests[i], completions[i]);
    }
    EXPECT_EQ(engine.stats().preemptions > 0, options.cache_tokens > 0);
  }
}

INSTANTIATE_TEST_SUITE_P(Models, EngineOfModel, testing::Values("llama", "window", "odd_heads", "recurrent", "gpt2"),
                         [](const auto& tested) { return tested.param; });

// Returns the number of steps.
int run_alone(Model& model, const EngineOptions& options, Request request, std::vector<std::pair<int, float>>& output) {
  request.logprobs = true;
  request.on_token = [&output](const ScoredToken& token) {
    output.emplace_back(token.id, token.logprob);
    return true;
  };
  Engine engine(model, options);
  engine.submit(request);
  int steps = 0;
  while (engine.step()) {
    ++steps;
  }
  return steps;
}

// The bias makes the output repeat itself. A step of one token has no room for a proposal.
TEST(Engine, ProposalsSaveStepsAndChangeNoBit) {
  for (const char* kind : {"llama", "window", "gpt2"}) {
    const auto model = tiny_model(kind);
    for (const double temperature : {0.0, 1.0}) {
      const Request request{.prompt = prompt_of(156, 1),
                            .max_new_tokens = 200,
                            .sampling = {.temperature = temperature},
                            .frequency_penalty = 0.02,
                            .logit_bias = {{4, 12.0F}, {9, 10.0F}}};
      std::vector<std::pair<int, float>> plain;
      std::vector<std::pair<int, float>> speculated;
      run_alone(*model, {.step_tokens = 1}, request, plain);
      EXPECT_LT(run_alone(*model, {}, request, speculated), 75) << kind;
      EXPECT_EQ(plain.size(), 101);
      EXPECT_EQ(speculated, plain) << kind;
    }
  }
}

// SmolLM2-1.7B's cache takes 392 KiB per token, and 3.06 GiB for its context.
TEST(CacheSize, GivesTheFullContextIfItFits) {
  constexpr std::int64_t kGib = 1 << 30;
  const Decoder model(DecoderArgs{.dim = 2048,
                                  .layers = 24,
                                  .heads = 32,
                                  .kv_heads = 32,
                                  .head_dim = 64,
                                  .hidden_dim = 8192,
                                  .vocab_size = 49152,
                                  .max_seq_len = 8192});
  EXPECT_EQ(cache_tokens_within(3 * kGib, model, {}), 6144);
  EXPECT_EQ(cache_tokens_within(4 * kGib, model, {}), 8192);
  EXPECT_EQ(cache_tokens_within(20 * kGib, model, {}), 26624);
  EXPECT_EQ(cache_tokens_within(20 * kGib, model, {.max_requests = 2, .idle_tokens = 0}), 16384);
}

TEST(Engine, SamplesWithEachRequestsSeedAsGenerateDoes) {
  const auto model = tiny_model("llama");
  std::vector<Request> requests(9, {.prompt = prompt_of(9, 0), .max_new_tokens = 20, .repetition_penalty = 1.3});
  for (std::size_t i = 0; i < requests.size(); ++i) {
    requests[i].sampling = {.temperature = i == 0 ? 0 : 0.9, .top_p = 0.9, .seed = i};
  }
  Engine engine(*model);
  const std::vector<Completion> completions = complete(engine, requests);
  for (std::size_t i = 0; i < requests.size(); ++i) {
    const GenerateOptions alone{.sampling = requests[i].sampling, .repetition_penalty = 1.3, .max_new_tokens = 20};
    EXPECT_EQ(ids_of(completions[i]), generate(*model, requests[i].prompt, alone));
  }
  EXPECT_NE(ids_of(completions[1]), ids_of(completions[2]));
}

TEST(Engine, ComputesACommonPrefixOnceAndBoundsWhatItKeeps) {
  const auto model = tiny_model("llama");
  Engine engine(*model, {.idle_tokens = 5});
  complete(engine, {{.prompt = prompt_of(50, 1), .max_new_tokens = 1}, {.prompt = prompt_of(50, 2), .max_new_tokens = 1}});
  EXPECT_EQ(engine.stats().computed_tokens, 60);
  EXPECT_EQ(complete(engine, {{.prompt = prompt_of(50, 3), .max_new_tokens = 1}})[0].cached_tokens, 40);
  EXPECT_EQ(engine.stats().cache_tokens, 60);

  const auto recurrent = tiny_model("recurrent");
  Engine resuming(*recurrent, {.idle_tokens = 5});
  for (const int first : {1, 3}) {
    complete(resuming,
             {{.prompt = prompt_of(50, first), .max_new_tokens = 1}, {.prompt = prompt_of(50, first + 1), .score_from = 1}});
  }
  EXPECT_EQ(resuming.stats().computed_tokens, 40 + (2 * (10 + 9)));
}

TEST(Engine, FollowsTheLikeliestAllowedTokenToAChoice) {
  const auto model = tiny_model("llama");
  Engine engine(*model);
  const std::vector<Tokens> choices = {{5, 6, 0}, {5, 9, 0}, {5, 11, 3, 0}};
  const Completion completion = complete(engine, {{.prompt = {1, 2}, .max_new_tokens = 9, .choices = choices}})[0];
  const auto best = plain_logprobs(*model, {1, 2, 5})[2].index_select(0, at::tensor({6, 9, 11})).argmax().item<int>();
  EXPECT_EQ(completion.choice, best);
  EXPECT_EQ(ids_of(completion), choices[best]);
  EXPECT_EQ(completion.reason, FinishReason::kEndToken);
}

TEST(Engine, EndsForEachReason) {
  const auto model = tiny_model("gpt2", 8);
  Engine engine(*model);
  const auto done =
      complete(engine, {{.prompt = {1, 2}, .max_new_tokens = 99},
                        {.prompt = {1, 2}, .max_new_tokens = 99, .logit_bias = {{4, 100.0F}}, .end_tokens = {4}},
                        {.prompt = {1, 2}, .max_new_tokens = 99, .on_token = [](const ScoredToken&) { return false; }},
                        {.prompt = {1, 2}, .max_new_tokens = 3, .frequency_penalty = 60, .logit_bias = {{4, 100.0F}}}});
  EXPECT_EQ(done[0].tokens.size(), 7);
  EXPECT_EQ(done[0].reason, FinishReason::kLength);
  EXPECT_EQ(ids_of(done[1]), Tokens{4});
  EXPECT_EQ(done[1].reason, FinishReason::kEndToken);
  EXPECT_EQ(done[2].reason, FinishReason::kStopped);
  EXPECT_EQ(std::ranges::count(ids_of(done[3]), 4), 2);
}

TEST(Engine, CancellingFreesTheCache) {
  const auto model = tiny_model("llama");
  Engine engine(*model, {.max_requests = 1, .idle_tokens = 0});
  const Request request{.prompt = {1, 2}, .max_new_tokens = 99, .on_finish = [](const Completion&) { ADD_FAILURE(); }};
  const auto running = engine.submit(request), waiting = engine.submit(request);
  engine.step();
  const std::int64_t held = engine.stats().cache_tokens;
  engine.cancel(waiting);
  engine.cancel(running);
  EXPECT_FALSE(engine.step());
  complete(engine, {{.prompt = {3}, .max_new_tokens = 1}});
  EXPECT_EQ(engine.stats().cache_tokens, held);
}

TEST(Engine, RejectsBadRequestsAndSurvivesNan) {
  const auto model = tiny_model("llama", 8);
  Engine engine(*model);
  for (const Request& bad : {Request{},
                             {.prompt = {61}},
                             {.prompt = {-1}},
                             {.prompt = Tokens(9, 1), .max_new_tokens = 1},
                             {.prompt = {1}, .choices = {{2}, {2, 3}}},
                             {.prompt = {1}, .logit_bias = {{99, 1.0F}}}}) {
    EXPECT_THROW(engine.submit(bad), UsageError);
  }
  model->parameters().front().tensor.detach()[7].fill_(NAN);
  EXPECT_THROW(complete(engine, {{.prompt = {7, 1}, .score_from = 1}}), Error);
  EXPECT_EQ(complete(engine, {{.prompt = Tokens(9, 1), .score_from = 1}})[0].prompt.size(), 8);
}

}  // namespace
}  // namespace rhea
