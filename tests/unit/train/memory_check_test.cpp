#include "rhea/train/memory/memory_check.h"

#include "rhea/config/parse.h"
#include "rhea/config/pretrain_config.h"
#include "rhea/core/error.h"
#include "rhea/distributed/world.h"
#include "rhea/models/build_model.h"

#include <ATen/ops/empty.h>
#include <gtest/gtest.h>

#include <cstdlib>
#include <sstream>
#include <string>
#include <vector>

namespace rhea {
namespace {

constexpr double kGiB = 1 << 30;

RunPlace place(double gib, int ranks = 1) {
  return {.ranks = ranks, .free = {.bytes = gib * kGiB}};
}

PretrainConfig configured(const std::vector<std::string>& overrides) {
  PretrainConfig config;
  KeyTable keys = key_table_of(config);
  apply_overrides(keys, overrides);
  return config;
}

std::vector<std::string> words(const std::string& text) {
  std::istringstream stream(text);
  return {std::istream_iterator<std::string>(stream), {}};
}

bool fits(const PretrainConfig& config, const RunPlace& where) {
  try {
    check_memory(config, where);
    return true;
  } catch (const UsageError&) {
    return false;
  }
}

// What is proposed for these overrides, after a check that it fits when it is typed behind them.
std::string proposal(std::vector<std::string> overrides, const RunPlace& where) {
  EXPECT_FALSE(fits(configured(overrides), where));
  const std::string found = overrides_that_fit(configured(overrides), where);
  for (const std::string& word : words(found)) {
    overrides.push_back(word);
  }
  EXPECT_TRUE(found.empty() || fits(configured(overrides), where)) << found;
  return found;
}

std::int64_t number_behind(const std::string& text, const std::string& key) {
  const std::size_t at = text.find(key + "=");
  EXPECT_NE(at, std::string::npos) << text;
  return at == std::string::npos ? 0 : std::stoll(text.substr(at + key.size() + 1));
}

TEST(CheckMemory, LetsARunPassThatFits) {
  EXPECT_TRUE(fits(configured({}), place(16)));
  EXPECT_FALSE(fits(configured({}), place(0.5)));
  EXPECT_TRUE(fits(configured({"training.check_memory=false"}), place(0.5)));
  // The largest numbers that the keys accept.
  EXPECT_FALSE(
      fits(configured({"model.flavor=405B", "training.local_batch_size=1048576", "training.seq_len=16777216"}), place(1e6)));
}

// The pages of this weight are never touched, so the machine has as much free memory as before.
TEST(CheckMemory, CountsConvertedWeightsOnlyOnce) {
  const World world({.device = "cpu"});
  const auto model = build_model(ModelOptions{.flavor = "debugmodel_tiny"});
  const double before = place_of_model(world, *model).free.bytes;
  model->parameters().front().tensor = at::empty({std::int64_t{2} << 30}, at::kByte);
  EXPECT_NEAR(place_of_model(world, *model).free.bytes - before, 2 * kGiB, kGiB);
}

TEST(CheckMemory, NamesBothNumbersAndWhatFits) {
  RunPlace where = place(2, 4);
  where.free.limit = "ulimit -v";
  try {
    check_memory(configured({"training.local_batch_size=1000"}), where);
    FAIL() << "accepted";
  } catch (const UsageError& error) {
    const std::string message = error.what();
    EXPECT_TRUE(message.starts_with("each rank of this run needs ")) << message;
    EXPECT_NE(message.find("but 2.00 GiB are free (ulimit -v): training.local_batch_size="), std::string::npos) << message;
    EXPECT_NE(message.find("training.check_memory=false"), std::string::npos) << message;
  }
}

TEST(OverridesThatFit, LowerTheBatchFirstAndNoMoreThanNeeded) {
  const std::string found = proposal({"training.local_batch_size=1000"}, place(8));
  EXPECT_EQ(words(found).size(), 1U) << found;
  const std::int64_t rows = number_behind(found, "training.local_batch_size");
  EXPECT_GE(rows, 8);
  const std::string larger = "training.local_batch_size=" + std::to_string(rows + rows / 10 + 1);
  EXPECT_FALSE(fits(configured({larger}), place(8))) << found;
}

TEST(OverridesThatFit, KeepTheStepWhole) {
  const std::vector<std::string> step = {"training.local_batch_size=500", "training.global_batch_size=2000"};
  const std::int64_t rows = number_behind(proposal(step, place(8, 2)), "training.local_batch_size");
  EXPECT_EQ(2000 % (2 * rows), 0) << rows;
}

TEST(OverridesThatFit, LowerTheBatchOfValidationWhereThatIsTheLargerOne) {
  const std::string found =
      proposal({"training.local_batch_size=1", "validation.enable=true", "validation.local_batch_size=5000"}, place(4));
  EXPECT_TRUE(found.starts_with("validation.local_batch_size=")) << found;
  EXPECT_EQ(words(found).size(), 1U) << found;
}

TEST(OverridesThatFit, RecomputeWhereOneRowIsTooMuch) {
  const std::string found = proposal({"training.local_batch_size=1", "training.seq_len=130000"}, place(4));
  EXPECT_EQ(found, "activation_checkpoint.mode=full");
}

TEST(OverridesThatFit, SaveWithoutACopyWhereTheWeightsFillTheMemory) {
  const std::string found = proposal({"model.flavor=1B", "training.local_batch_size=1", "training.seq_len=256",
                                      "checkpoint.enable=true", "activation_checkpoint.mode=full"},
                                     place(32));
  EXPECT_EQ(found, "checkpoint.async_mode=disabled");
}

TEST(OverridesThatFit, ShortenRowsWhereRecomputingIsNotEnough) {
  const std::string found = proposal({"training.local_batch_size=1", "training.seq_len=1000000"}, place(2));
  EXPECT_GE(number_behind(found, "training.seq_len"), 4096) << found;
}

TEST(OverridesThatFit, TakeTheLargestModelThatFits) {
  EXPECT_NE(proposal({"model.flavor=405B", "checkpoint.enable=false"}, place(300)).find("model.flavor=13B"), std::string::npos);
  EXPECT_NE(proposal({"model.flavor=8B", "checkpoint.enable=false"}, place(6)).find("model.flavor=134M"), std::string::npos);
  EXPECT_NE(proposal({"model.name=gpt2", "model.flavor=1.5B", "checkpoint.enable=false"}, place(8)).find("model.flavor=350M"),
            std::string::npos);
}

TEST(OverridesThatFit, TakeFewerBitsBeforeASmallerModel) {
  const std::string found = proposal({"model.name=gpt2", "model.flavor=1.5B", "checkpoint.enable=false"}, place(10));
  EXPECT_NE(found.find("training.dtype=bfloat16 optimizer.name=AdamW8bit"), std::string::npos) << found;
  EXPECT_EQ(found.find("model.flavor"), std::string::npos) << found;
}

TEST(OverridesThatFit, KeepRoomForTheTokenizer) {
  const std::string found = proposal({"model.flavor=8B", "tokenizer.path=llama3"}, place(6));
  EXPECT_EQ(number_behind(found, "model.vocab_size"), 128256) << found;
}

TEST(OverridesThatFit, SayWhereNothingDoes) {
  EXPECT_EQ(proposal({"model.flavor=8B"}, place(0.1)), "");
  try {
    check_memory(configured({"model.flavor=8B"}), place(0.1));
  } catch (const UsageError& error) {
    EXPECT_NE(std::string(error.what()).find("not even the smallest llama3 model fits"), std::string::npos) << error.what();
  }
}

TEST(RanksOnThisMachine, AreThoseThatTheLauncherStarted) {
  unsetenv("LOCAL_WORLD_SIZE");
  EXPECT_EQ(ranks_on_this_machine(3), 3);
  setenv("SLURM_TASKS_PER_NODE", "4(x2)", 1);
  EXPECT_EQ(ranks_on_this_machine(3), 4);
  setenv("LOCAL_WORLD_SIZE", "2", 1);
  EXPECT_EQ(ranks_on_this_machine(3), 2);
  unsetenv("LOCAL_WORLD_SIZE");
  unsetenv("SLURM_TASKS_PER_NODE");
}

}  // namespace
}  // namespace rhea
