// Which examples are held out.
#include "rhea/data/loader/split.h"

#include "rhea/data/loader/data_report.h"
#include "rhea/data/loader/prompts.h"
#include "rhea/data/sample_formats/build_format.h"
#include "rhea/data/sample_formats/prompt_hashes.h"
#include "rhea/data/sample_formats/sample_format.h"
#include "rhea/data/token_files/token_cache.h"
#include "tests/unit/core/messages.h"
#include "tests/unit/data/fixtures.h"

#include <algorithm>

namespace rhea::test {
namespace {

class HeldOutSplit : public ::testing::Test {
 protected:
  using Hashes = std::vector<std::uint64_t>;

  HeldOutSplit() {
    options_.split = Split::kHeldOut;
    options_.held_out_share = 0.2;
    options_.splits_by_prompt = true;
    options_.prompt_texts = texts_;
  }

  // Returns the sorted hashes of the held-out prompts, and checks that the rest is trained on.
  Hashes held_out(const std::string& rows, const std::string& header = "prompt,response\n") {
    const Folder data;
    SourceOptions sources{.paths = {data.write("chats.csv", header + rows)}};
    sources.format = build_sample_format({.name = "chat", .chat_template = "alpaca"}, *tokenizer_, folder_ / "bytes");
    const std::shared_ptr<const TokenCorpus> corpus = open_corpus(sources, *tokenizer_, data / "cache");
    DataLoaderOptions training = options_;
    training.split = Split::kTraining;
    const CorpusSplit held(corpus, options_);
    const CorpusSplit trained(corpus, training);
    Hashes prompts;
    for (std::int64_t document = 0; document < corpus->num_documents(); ++document) {
      EXPECT_NE(held.contains(document), trained.contains(document));
      if (held.contains(document)) {
        prompts.push_back(corpus->prompt_hashes(document).prompt);
      }
    }
    EXPECT_EQ(held.num_tokens() + trained.num_tokens(), corpus->num_tokens());
    std::ranges::sort(prompts);
    return prompts;
  }

  Folder folder_;
  std::unique_ptr<Tokenizer> tokenizer_ = byte_tokenizer(folder_);
  std::shared_ptr<PromptTexts> texts_ = std::make_shared<PromptTexts>(*tokenizer_, /*lacks_mask=*/false, /*splits_by_hash=*/true);
  DataLoaderOptions options_;
};

TEST_F(HeldOutSplit, DependsOnThePromptsAlone) {
  const Hashes first = held_out(numbered("Is # fine?,Yes\n", 50));
  EXPECT_EQ(first.size(), 10);
  options_.seed = 7;
  EXPECT_EQ(held_out(numbered("is  # FINE?,No\n", 20, 30) + numbered("Is # fine?,No\n", 30)), first);
}

TEST_F(HeldOutSplit, KeepsTheExamplesOfAPromptTogether) {
  for (const bool by_hash : {true, false}) {
    options_.prompt_texts = std::make_shared<PromptTexts>(*tokenizer_, /*lacks_mask=*/false, by_hash);
    const Hashes prompts = held_out(numbered("Q#,Yes\n", 50) + numbered("q #,No\n", 50));
    EXPECT_NEAR(prompts.size(), 20, 5);
    for (const std::uint64_t prompt : prompts) {
      EXPECT_EQ(std::ranges::count(prompts, prompt), 2);
    }
  }
}

TEST_F(HeldOutSplit, DividesTheExamplesOfASharedInstruction) {
  EXPECT_EQ(held_out(numbered("Write a poem,Poem #\n", 50)).size(), 10);
}

TEST_F(HeldOutSplit, TrainsOnOnePromptOfEachRareLabel) {
  const std::string rows = numbered("Q#,Yes\n", 50);
  const Hashes before = held_out(rows);
  texts_->split_by_row({{before.at(0), before.at(1)}});
  EXPECT_EQ(held_out(rows), Hashes(before.begin() + 1, before.end()));
}

TEST_F(HeldOutSplit, HasAtLeastOneExampleAndAtMostTheLimit) {
  const Corpora corpora = {make_corpus(folder_, distinct_documents(100, 1, 3), 1000)};
  options_.prompt_texts = nullptr;
  for (const auto& [most, expected] : {std::pair{1000, 20}, {7, 7}}) {
    DataLoaderOptions capped = options_;
    capped.held_out_share = capped_share(corpora, options_, most);
    EXPECT_EQ(count_split_examples(corpora, capped), expected);
  }
  EXPECT_EQ(CorpusSplit(corpora.front(), {.split = Split::kHeldOut, .held_out_share = 1e-9}).num_documents(), 1);
  EXPECT_EQ(CorpusSplit(corpora.front(), {.split = Split::kHeldOut, .held_out_share = 1e-9, .pairs = true}).num_documents(), 2);
}

TEST_F(HeldOutSplit, FewPromptsKeepTheShare) {
  for (const auto& [prompts, share] : {std::pair{10, 0.2}, {8, 0.125}, {6, 0.5}}) {
    options_.held_out_share = share;
    EXPECT_EQ(held_out(numbered("Q#,a\nQ#,b\nQ#,c\nQ#,d\nQ#,e\n", prompts)).size(), 5 * prompts * share);
  }
}

TEST_F(HeldOutSplit, ASystemPromptCountsUnlessOverNineInTenShareIt) {
  const auto with_system = [this](int count) {
    return held_out(numbered("Q#,Yes,Be kind\n", count) + numbered("Q#,Yes,\n", 50 - count, count), "prompt,response,system\n");
  };
  EXPECT_EQ(with_system(46), with_system(0));
  EXPECT_NE(with_system(45), with_system(0));
}

TEST_F(HeldOutSplit, DividesCopiesOfOneExample) {
  EXPECT_EQ(held_out(numbered("Q,Yes\n", 20)).size(), 4);
}

TEST_F(HeldOutSplit, ALabelThatIsTrainedOnStaysHeldOutToo) {
  const std::string rows = numbered("Q#,Yes\n", 50);
  const Hashes before = held_out(rows);
  Hashes everywhere;
  for (int i = 0; i < 50; ++i) {
    everywhere.push_back(hash_exchange(fmt::format("Q{}", i), "").prompt);
  }
  texts_->split_by_row({everywhere});
  EXPECT_EQ(held_out(rows), before);
}

TEST_F(HeldOutSplit, ExcludesAPairAsAWhole) {
  const auto corpus = make_corpus(folder_, distinct_documents(100, 1, 1), 1000);
  options_.prompt_texts = nullptr;
  options_.pairs = true;
  const CorpusSplit before(corpus, options_);
  std::int64_t chosen = 0;
  while (!before.contains(chosen)) {
    ++chosen;
  }
  options_.excluded = {document_hash(*corpus, chosen + 1)};
  const CorpusSplit after(corpus, options_);
  EXPECT_FALSE(after.contains(chosen) || after.contains(chosen + 1));
  EXPECT_EQ(after.num_documents(), before.num_documents() - 2);
  EXPECT_EQ(after.num_tokens(), before.num_tokens() - 2);
}

TEST(ValidationDuplicates, CountEachCopyAndOnlyWholePairs) {
  const Folder first;
  const Folder second;
  const std::array training = {CorpusSplit(make_corpus(first, {{1}, {2}}, 9), {})};
  const std::array validation = {CorpusSplit(make_corpus(second, {{1}, {2}, {2}, {1}, {1}, {3}}, 9), {})};
  EXPECT_EQ(count_duplicates(training, validation, /*pairs=*/false), 5);
  EXPECT_EQ(count_duplicates(training, validation, /*pairs=*/true), 1);
}

}  // namespace
}  // namespace rhea::test
