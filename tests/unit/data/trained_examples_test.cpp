// Over random histories of changing the split and the data, no example that was trained on is ever held out.
#include "rhea/data/loader/trained_examples.h"

#include "fixtures.h"
#include "rhea/data/loader/data_loader.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <random>
#include <set>

namespace rhea {
namespace {

constexpr std::int32_t kFirstExample = 100;

// Example n is the document {template, kFirstExample + n}.
struct Part {
  std::vector<std::int32_t> examples;
  std::int32_t chat_template = 1;
  double share = 0.2;  // 0: nothing is held out

  [[nodiscard]] Corpora corpora(const test::Folder& folder) const {
    test::Documents documents;
    for (const std::int32_t example : examples) {
      documents.push_back({chat_template, kFirstExample + example});
    }
    return {test::make_corpus(folder, documents, /*vocab_size=*/1000)};
  }

  [[nodiscard]] DataLoaderOptions options(Split split) const {
    DataLoaderOptions options;
    options.seq_len = 8;
    options.local_batch_size = 1;
    options.epochs = 1;
    options.packing = Packing::kNone;
    options.document_mask = true;
    options.split = share > 0 ? split : Split::kAll;
    options.held_out_share = share;
    return options;
  }
};

// The oracle: what a loader really serves.
std::set<std::int64_t> served_examples(const Corpora& corpora, const DataLoaderOptions& options) {
  std::set<std::int64_t> examples;
  if (corpora.empty()) {
    return examples;
  }
  DataLoader loader(corpora, options);
  while (const auto step = loader.next_step()) {
    for (const std::int64_t label : step->front().labels) {
      if (label >= kFirstExample) {
        examples.insert(label);
      }
    }
  }
  return examples;
}

// An example is recognized by its place or by its tokens, so a history changes either the template or the order of the file.
void change_part(Part& part, bool changes_template, std::mt19937& random) {
  constexpr std::array kShares = {0.0, 0.001, 0.1, 0.2, 0.35, 0.5, 0.5};
  if (random() % 2 == 0) {
    part.share = kShares[random() % kShares.size()];
  } else if (changes_template) {
    ++part.chat_template;
  } else if (random() % 2 == 0) {
    std::ranges::shuffle(part.examples, random);
  } else {
    for (int i = 0; i < 10; ++i) {
      part.examples.insert(part.examples.begin(), static_cast<std::int32_t>(part.examples.size()));
    }
  }
}

TrainedExamples saved_and_read(const TrainedExamples& examples, const test::Folder& folder) {
  for (const auto& [name, contents] : trained_examples_files(examples)) {
    write_file(folder / name, contents);
  }
  return read_trained_examples(folder.path()).value();
}

TEST(TrainedExamples, NothingThatWasTrainedOnIsHeldOut) {
  int reduced = 0;
  for (unsigned seed = 0; seed < 40; ++seed) {
    std::mt19937 random(seed);
    Part part;
    for (std::int32_t i = 0; i < 40; ++i) {
      part.examples.push_back(i);
    }
    TrainedExamples earlier;
    std::set<std::int64_t> trained;
    const bool changes_template = seed % 2 == 0;
    for (int resume = 0; resume < 5; ++resume) {
      const test::Folder folder;
      const Corpora corpora = part.corpora(folder);
      const TrainedExamples now = trained_examples("data", corpora, part.options(Split::kTraining));
      trained.merge(served_examples(corpora, part.options(Split::kTraining)));
      if (part.share > 0) {
        const HeldOutSet set = without_trained({corpora, part.options(Split::kHeldOut)}, earlier, now);
        const std::set<std::int64_t> held_out = served_examples(set.corpora, set.options);
        std::set<std::int64_t> untrained = served_examples(corpora, part.options(Split::kHeldOut));
        reduced += std::erase_if(untrained, [&](std::int64_t example) { return trained.contains(example); }) > 0 ? 1 : 0;
        ASSERT_TRUE(std::ranges::includes(untrained, held_out)) << "seed " << seed << ", resume " << resume;
        ASSERT_TRUE(!changes_template || held_out == untrained) << "seed " << seed << ": untrained examples were dropped";
        ASSERT_EQ(set.num_examples(), std::ssize(held_out));
      }
      earlier.add(now);
      earlier = saved_and_read(earlier, folder);
      change_part(part, changes_template, random);
    }
  }
  EXPECT_GT(reduced, 40);
}

TEST(TrainedExamples, NewDataKeepsItsHeldOutSet) {
  const test::Folder first;
  const test::Folder second;
  const Part before{.examples = {0, 1, 2, 3, 4, 5, 6, 7}, .share = 0};
  const Part after{.examples = {10, 11, 12, 13, 14, 15, 16, 17}, .share = 0.5};
  const HeldOutSet asked{after.corpora(second), after.options(Split::kHeldOut)};
  const TrainedExamples earlier = trained_examples("a", before.corpora(first), before.options(Split::kTraining));
  const TrainedExamples now = trained_examples("b", asked.corpora, after.options(Split::kTraining));
  EXPECT_EQ(without_trained(asked, earlier, now).num_examples(), asked.num_examples());
}

}  // namespace
}  // namespace rhea
