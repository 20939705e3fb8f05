#include "rhea/eval/tasks/overlap.h"

#include "rhea/tokenizers/training/train_bpe.h"
#include "tests/unit/tokenizers/fixtures.h"

#include <fmt/format.h>

#include <algorithm>
#include <random>

namespace rhea::test {
namespace {

std::string made_up_words(int seed, int count) {
  std::mt19937 random(seed);
  std::string text;
  for (int i = 0; i < 5 * count; ++i) {
    text += i % 5 == 4 ? ' ' : static_cast<char>('a' + (random() % 26));
  }
  return text;
}

class NearCopies : public ::testing::Test {
 protected:
  static constexpr int kTrained = 200;
  static constexpr int kScored = 20;
  using Make = std::function<Example(int)>;

  [[nodiscard]] Example chat(const std::string& system, const std::string& user, int label) const {
    const std::string prompt =
        fmt::format("<|im_start|>system\n{}<|im_end|>\n<|im_start|>user\n{}<|im_end|>\n<|im_start|>assistant\n", system, user);
    return {.reference = std::to_string(label), .prompt = tokenizer_->encode(prompt), .document_hash = 1};
  }

  [[nodiscard]] Example text(const std::string& words) const {
    return text_example(words, tokenizer_->encode(words), *tokenizer_, kUnlimitedContext);
  }

  [[nodiscard]] std::int64_t copies(const Make& make) const {
    const auto task = [&make](int first, int size) {
      return Task{.kind = make(first).prompt.empty() ? TaskKind::kText : TaskKind::kGeneration,
                  .size = size,
                  .example = [&make, first](std::int64_t i, std::int64_t /*context*/) { return make(first + i); }};
    };
    return std::ranges::count(find_near_copies(task(0, kTrained), task(kTrained, kScored), *tokenizer_), true);
  }

  Folder folder_;
  std::unique_ptr<Tokenizer> tokenizer_ = folder_.load(train_bpe([](std::string&) { return false; }, {.vocab_size = 258}));
  std::string instruction_ = made_up_words(-1, 150);
};

TEST_F(NearCopies, AClockMakesNoNewRequest) {
  for (const int questions : {2, 12}) {
    const Make ask = [&](int i) { return chat(fmt::format("Time {}", i), made_up_words(i % questions, 1), i % 2); };
    EXPECT_EQ(copies(ask), kScored);
  }
}

TEST_F(NearCopies, NorDoesAClockInTheMessage) {
  const Make ask = [&](int i) {
    return chat("", fmt::format("[10:{:02}:{:02}] {}", i / 60, i % 60, made_up_words(i % 12, 3)), i % 2);
  };
  EXPECT_EQ(copies(ask), kScored);
}

TEST_F(NearCopies, ButADateThatDecidesARareLabelDoes) {
  const Make ask = [&](int i) {
    const int month = 1 + (i / 3 % 12);
    return chat("", fmt::format("{}{}-{:02}-01", made_up_words(i % 3, 1), 1900 + i, month), month > 10 ? 1 : 0);
  };
  EXPECT_EQ(copies(ask), 0);
}

TEST_F(NearCopies, NorDoesAnIdOrASignature) {
  EXPECT_EQ(copies([&](int i) { return chat("", fmt::format("Ticket {}: {}", i, made_up_words(i % 50, 9)), i % 2); }), kScored);
  const Make sign = [&](int i) {
    return chat("", fmt::format("{}\n{}\nRegards, {}", instruction_, made_up_words(i % 150, 20), made_up_words(999 + i, 4)),
                i % 2);
  };
  EXPECT_EQ(copies(sign), kScored);
}

TEST_F(NearCopies, TemplatesAndInstructionsAreNone) {
  const Make fill_slot = [&](int i) {
    return chat("", fmt::format("Please find me {} cheap flights to {}as soon as you possibly can", i, made_up_words(i % 12, 2)),
                1);
  };
  EXPECT_EQ(copies(fill_slot), 0);
  EXPECT_EQ(copies([&](int i) { return chat(instruction_, fmt::format("{} {}", i, made_up_words(i % 12, 1)), i % 4); }), 0);
  EXPECT_EQ(copies([&](int i) { return chat("", fmt::format("What is {} + {}?", i / 15, i % 15), (i / 15) + (i % 15)); }), 0);
  EXPECT_EQ(copies([&](int i) { return chat("", instruction_ + made_up_words(i, 5), 1); }), 0);
  EXPECT_EQ(copies([&](int i) { return chat("", made_up_words(i % 40, 30) + std::to_string(i), 2 * i); }), 0);
  EXPECT_EQ(copies([&](int i) { return chat(made_up_words(i, 3), "Urgent?", i % 20 == 0 ? 1 : 0); }), 0);
}

TEST_F(NearCopies, OtherQuestionsAboutAPassageAreNone) {
  const auto ask = [](int i, char end) {
    return fmt::format("{}. {}{}", made_up_words(i % 50, 80), made_up_words(99 + i, 5), end);
  };
  EXPECT_EQ(copies([&](int i) { return chat("", ask(i, '?'), 1); }), 0);
  EXPECT_EQ(copies([&](int i) { return chat("", ask(i, '.'), i % 3); }), 0);
}

TEST_F(NearCopies, TextsCountWithoutTheirBoilerplate) {
  EXPECT_EQ(copies([&](int i) { return text(fmt::format("{}Version {}", made_up_words(i % 25, 50), i)); }), kScored);
  EXPECT_EQ(copies([&](int i) { return text(made_up_words(i % 2, 1)); }), kScored);
  EXPECT_EQ(copies([&](int i) { return text(instruction_ + made_up_words(i, 20)); }), 0);
}

TEST_F(NearCopies, AChatMayHaveBeenTrainedAsText) {
  const Make make = [&](int i) { return i < kTrained ? text(made_up_words(i, 60)) : chat("", made_up_words(i - 5, 60), 1); };
  EXPECT_EQ(copies(make), 5);
}

}  // namespace
}  // namespace rhea::test
