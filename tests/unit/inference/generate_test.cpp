#include "rhea/inference/generate.h"

#include "rhea/core/error.h"
#include "rhea/models/build_model.h"

#include <ATen/ops/tensor.h>
#include <c10/core/GradMode.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <vector>

namespace rhea {
namespace {

std::unique_ptr<Model> small_model(const std::string& family) {
  auto model = build_model(
      {.family = family, .flavor = family == "gpt2" ? "debugmodel" : "debugmodel_2l", .vocab_size = 97, .max_seq_len = 32});
  model->materialize(at::kCPU, 7);
  return model;
}

// The oracle: the whole row again for every token, without a cache.
std::vector<std::int32_t> greedy_without_cache(Model& model, std::vector<std::int32_t> tokens, std::size_t count) {
  const c10::NoGradGuard no_grad;
  std::vector<std::int32_t> generated;
  while (generated.size() < count) {
    const at::Tensor hidden = model.hidden_states({at::tensor(tokens, at::kLong).unsqueeze(0), {}});
    const auto next = model.logits(hidden).select(1, -1).argmax().item().toInt();
    generated.push_back(next);
    tokens.push_back(next);
  }
  return generated;
}

class Generate : public testing::TestWithParam<const char*> {};

TEST_P(Generate, CacheGivesTheSameGreedyText) {
  const auto model = small_model(GetParam());
  const std::vector<std::int32_t> prompt = {3, 14, 15, 92, 6};
  const auto generated = generate(*model, prompt, {.sampling = {.temperature = 0.0}, .max_new_tokens = 12});
  EXPECT_EQ(generated, greedy_without_cache(*model, prompt, 12));
}

INSTANTIATE_TEST_SUITE_P(Families, Generate, testing::Values("llama3", "gpt2"), [](const auto& tested) { return tested.param; });

TEST(GenerateLimits, StopsAtAnEndTokenAndAtTheLastPosition) {
  const auto model = small_model("llama3");
  const std::vector<std::int32_t> prompt = {3, 14};
  const GenerateOptions greedy{.sampling = {.temperature = 0.0}, .max_new_tokens = 100};
  const auto all = generate(*model, prompt, greedy);
  EXPECT_EQ(all.size(), 31U);  // 32 positions, the last token needs none
  GenerateOptions stopping = greedy;
  stopping.end_tokens = {96, all[3]};
  EXPECT_EQ(generate(*model, prompt, stopping), std::vector(all.begin(), std::find(all.begin(), all.end(), all[3])));
}

TEST(GenerateLimits, RepeatsNothingUnderALargePenalty) {
  const auto model = small_model("llama3");
  std::vector<std::int32_t> text = {3, 14};
  const auto generated =
      generate(*model, text, {.sampling = {.temperature = 0.0}, .repetition_penalty = 1e6, .max_new_tokens = 20});
  text.insert(text.end(), generated.begin(), generated.end());
  std::ranges::sort(text);
  EXPECT_EQ(std::ranges::adjacent_find(text), text.end());
}

TEST(GenerateLimits, StopsWhenAskedAlsoAmidThePrompt) {
  const auto model = small_model("llama3");
  int asked = 0;
  GenerateOptions options{.should_stop = [&] { return ++asked > 3; }};
  EXPECT_EQ(generate(*model, std::vector<std::int32_t>{3}, options).size(), 3U);
  EXPECT_TRUE(generate(*model, std::vector<std::int32_t>{3}, options).empty());
}

// A chat: each prompt begins with what was said before, or with a part of it.
TEST(TokenCache, ReadsOnlyWhatIsNew) {
  const auto model = small_model("llama3");
  const GenerateOptions greedy{.sampling = {.temperature = 0.0}, .max_new_tokens = 5};
  TokenCache cache;
  std::vector<std::int32_t> chat = {3, 14, 15};
  for (const std::vector<std::int32_t>& question : {std::vector<std::int32_t>{}, {9, 26}, {5}}) {
    chat.insert(chat.end(), question.begin(), question.end());
    const auto answer = generate(*model, chat, greedy, {}, &cache);
    EXPECT_EQ(answer, greedy_without_cache(*model, chat, 5));
    chat.insert(chat.end(), answer.begin(), answer.end());
    EXPECT_TRUE(std::equal(cache.tokens.begin(), cache.tokens.end(), chat.begin()));
    EXPECT_EQ(cache.values.length, static_cast<std::int64_t>(cache.tokens.size()));
  }
  const std::vector<std::int32_t> other = {chat[0], chat[1], 77, 8};  // shorter, and different from the third token on
  EXPECT_EQ(generate(*model, other, greedy, {}, &cache), greedy_without_cache(*model, other, 5));
  EXPECT_EQ(generate(*model, other, greedy, {}, &cache), greedy_without_cache(*model, other, 5));
}

TEST(GenerateLimits, KeepsToTheTokenizersVocabulary) {
  const auto model = small_model("llama3");
  GenerateOptions options{.sampling = {.temperature = 100.0}, .max_new_tokens = 30, .vocab_size = 7};
  for (const std::int32_t token : generate(*model, std::vector<std::int32_t>{3}, options)) {
    EXPECT_LT(token, 7);
  }
}

TEST(GenerateLimits, RefusesEmptyAndOverlongPrompts) {
  const auto model = small_model("llama3");
  EXPECT_THROW(generate(*model, {}, {}), Error);
  EXPECT_THROW(generate(*model, std::vector<std::int32_t>(33, 1), {}), Error);
}

}  // namespace
}  // namespace rhea
