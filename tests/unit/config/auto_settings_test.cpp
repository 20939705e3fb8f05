#include "rhea/config/scaling/auto_settings.h"

#include "rhea/config/parse.h"
#include "rhea/config/pretrain_config.h"
#include "rhea/config/run_config.h"
#include "rhea/config/scaling/auto_shape.h"
#include "rhea/config/spec/resolve.h"
#include "tests/unit/core/messages.h"

#include <gtest/gtest.h>

namespace rhea {
namespace {

// On a machine that does 50 GFLOP of work per second, whatever its peak says.
struct AutoRun {
  explicit AutoRun(const std::vector<std::string>& settings, double corpus_bytes = 8e6, const LoadedRun& loaded = {})
      : keys(key_table_of(config)) {
    apply_overrides(keys, std::vector<std::string>{"model.flavor=auto", "optimizer.name=Muon", "validation.enable=true"});
    apply_overrides(keys, settings);
    if (loaded.resumes) {
      set_spec(config.dataset, loaded.spec->data);
    }
    const AutoFacts facts{.corpus_bytes = [corpus_bytes] { return corpus_bytes; },
                          .tokenizer_size = [] { return 777; },
                          .flops_per_second = [] { return 5e12; },
                          .measure_step_seconds = [this](double /*seconds*/) { return step_seconds(); }};
    log = test::messages_of([&] { choose_auto_settings(config, keys, loaded, facts); });
  }

  [[nodiscard]] double step_seconds() const { return work_of_step(config, {}) / 5e10; }
  [[nodiscard]] double tokens() const { return static_cast<double>(config.training.steps) * tokens_of_step(config, {}); }

  [[nodiscard]] LoadedRun saved(bool resumes = true) const {
    RunSpec spec{.config = {.path = "config.toml", .text = to_toml(keys)}, .data = spec_of(config.dataset)};
    spec.settings = read_toml_values("config.toml", spec.config.text);
    return {.spec = std::make_shared<const RunSpec>(spec), .resumes = resumes};
  }

  PretrainConfig config;
  KeyTable keys;
  std::string log;
};

TEST(AutoSettings, SecondsBecomeStepsAtTheMeasuredSpeed) {
  for (const int seconds : {5, 200, 2000}) {
    const AutoRun run({fmt::format("training.max_seconds={}", seconds)}, 2e7);
    EXPECT_NEAR(static_cast<double>(run.config.training.steps) * run.step_seconds(), seconds, 0.05 * seconds);
    EXPECT_EQ(run.config.training.max_seconds, 0);
    test::expect_lacks(run.log, "WARN");
  }
  EXPECT_EQ(AutoRun({"training.max_seconds=200"}).config.model.dim, 96);
  test::expect_lacks(AutoRun({"training.max_seconds=2000"}).log, "WARN");  // the peak alone would have exhausted the corpus
}

TEST(AutoSettings, ALargeBudgetFollowsPublishedResultsAndSaysSo) {
  const AutoRun run({"training.max_tokens=1400000000000"}, 1e13);
  const double parameters = flops_of_step(run.config, {}) / tokens_of_step(run.config, {}) / 6;
  EXPECT_NEAR(run.tokens(), 1.4e12, 1e8);
  EXPECT_NEAR(run.tokens() / parameters, 20, 10);  // Chinchilla had 70B
  EXPECT_NEAR(run.config.optimizer.lr, 6e-4, 4e-4);
  EXPECT_EQ(run.config.training.global_batch_size % run.config.training.local_batch_size, 0);
  test::expect_has(run.log, "follow published scaling laws");
}

TEST(AutoSettings, WhatIsGivenStaysAndTheRestFollows) {
  const AutoRun usual({"training.max_seconds=200"});
  const AutoRun wide({"training.max_seconds=200", "model.dim=200"});
  EXPECT_EQ(wide.config.model.dim, 200);
  EXPECT_EQ(wide.config.model.dim % (2 * wide.config.model.n_heads), 0);
  EXPECT_LT(wide.config.optimizer.lr, usual.config.optimizer.lr);
  EXPECT_LT(wide.config.training.steps, usual.config.training.steps);
  EXPECT_GT(AutoRun({"training.max_seconds=200", "training.local_batch_size=32"}).config.optimizer.lr, usual.config.optimizer.lr);
  EXPECT_EQ(AutoRun({"optimizer.lr=0.5"}).config.optimizer.lr, 0.5);
  EXPECT_EQ(AutoRun({"tokenizer.path=mine"}).config.model.vocab_size, 777);
  EXPECT_EQ(AutoRun({"model.n_heads=5"}).config.model.dim % 10, 0);
  EXPECT_EQ(AutoRun({"parallelism.tensor_parallel_degree=2"}).config.model.n_heads % 2, 0);
  EXPECT_EQ(AutoRun({"training.global_batch_size=100"}).config.training.local_batch_size, 25);
  EXPECT_EQ(AutoRun({"optimizer.name=AdamW"}).config.optimizer.muon_lr_ratio, 1);
}

TEST(AutoSettings, GivenStepsKeepSecondsAsALimit) {
  const AutoRun run({"training.steps=5000", "training.max_seconds=9"}, 2e4);
  EXPECT_EQ(run.config.training.steps, 5000);
  EXPECT_EQ(run.config.training.max_seconds, 9);
  test::expect_lacks(run.log, "ends early");
}

TEST(AutoSettings, ASmallCorpusEndsTheRunEarly) {
  for (const char* budget : {"training.max_seconds=3600", "training.max_tokens=100000000", "training.max_flops=1e15"}) {
    const AutoRun run({budget}, 2e4);
    EXPECT_LT(run.tokens(), 1e5);
    EXPECT_EQ(run.config.model.vocab_size, 512);
    EXPECT_GT(run.config.optimizer.weight_decay, 0.3);
    test::expect_has(run.log, "needs more text");
  }
}

TEST(AutoSettings, AResumeKeepsTheChoicesAndFollowsTheBudget) {
  const AutoRun first({"training.max_seconds=20"});
  EXPECT_EQ(to_toml(AutoRun({"training.max_seconds=20"}, 1e9, first.saved()).keys), to_toml(first.keys));
  const AutoRun longer({"training.max_seconds=60"}, 8e6, first.saved());
  EXPECT_EQ(longer.config.training.steps, 3 * first.config.training.steps);
  EXPECT_EQ(longer.config.model.dim, first.config.model.dim);
  EXPECT_EQ(longer.config.training.max_seconds, 0);
  EXPECT_EQ(AutoRun({"training.max_seconds=20", "training.steps=7"}, 8e6, first.saved()).config.training.steps, 7);

  const AutoRun by_tokens({"training.max_tokens=200000"});
  EXPECT_GE(AutoRun({"training.max_tokens=500000"}, 8e6, by_tokens.saved()).tokens(), 500000);
  EXPECT_GE(AutoRun({"training.max_tokens=900000"}, 8e6, first.saved()).tokens(), 900000);
  const AutoRun then_timed({"training.max_seconds=60"}, 8e6, by_tokens.saved());
  EXPECT_NEAR(static_cast<double>(then_timed.config.training.steps) * then_timed.step_seconds(), 60, 3);
}

TEST(AutoSettings, AChildHasTheShapeOfItsParent) {
  const AutoRun parent({"training.max_seconds=5"});
  const AutoRun child({"training.max_seconds=500"}, 8e6, parent.saved(/*resumes=*/false));
  EXPECT_EQ(child.config.model.dim, parent.config.model.dim);
  EXPECT_EQ(child.config.model.vocab_size, parent.config.model.vocab_size);
  EXPECT_GT(child.tokens(), 50 * parent.tokens());
}

}  // namespace
}  // namespace rhea
