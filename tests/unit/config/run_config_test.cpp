// The config.toml of a run's folder: the whole run, and none of what was asked for once.
#include "rhea/config/run_config.h"

#include "../core/temporary_folder.h"
#include "rhea/config/file_readers.h"
#include "rhea/config/finetune_config.h"
#include "rhea/config/finetune_recipes.h"
#include "rhea/config/parse.h"
#include "rhea/config/pretrain_config.h"
#include "rhea/core/files.h"

#include <gtest/gtest.h>

namespace rhea {
namespace {

struct OwnConfig {
  PretrainConfig base;
  double width = 0.5;
  void declare(KeyTable& keys) {
    base.declare(keys);
    keys.section("mine", "What this recipe adds");
    keys.add("width", &width, "a number");
  }
};

template <class Config>
Config parsed(std::vector<std::string> arguments) {
  arguments.insert(arguments.begin(), "./mine");
  std::vector<char*> pointers;
  for (std::string& argument : arguments) {
    pointers.push_back(argument.data());
  }
  Config config;
  parse_config(config, {"mine", "a recipe of one's own"}, static_cast<int>(pointers.size()), pointers.data());
  return config;
}

TEST(RunConfig, KeepsTheSectionsOfARecipesOwn) {
  const OwnConfig config = parsed<OwnConfig>({"mine.width=0.25", "training.steps=7"});
  const testing::TemporaryFolder folder;
  write_file_atomically(folder / "config.toml", run_config_text(config.base));
  const OwnConfig again = parsed<OwnConfig>({"--config", folder / "config.toml"});
  EXPECT_EQ(again.width, 0.25);
  EXPECT_EQ(again.base.training.steps, 7);
  EXPECT_TRUE(run_config_text(config.base).starts_with("# ./mine\n")) << run_config_text(config.base);
}

TEST(RunConfig, KeepsTheNameOfAModelOfOnesOwn) {
  PretrainConfig config;
  config.model.name = "parallel";
  const testing::TemporaryFolder folder;
  write_file_atomically(folder / "config.toml", run_config_text(config));
  EXPECT_EQ(parsed<PretrainConfig>({"--config", folder / "config.toml"}).model.name, "parallel");
}

TEST(RunConfig, LeavesOutWhatIsAskedForOnce) {
  const auto config = parsed<PretrainConfig>({"checkpoint.load_step=5", "checkpoint.exclude_from_loading=data"});
  EXPECT_EQ(run_config_text(config).find("load_step"), std::string::npos);
  EXPECT_EQ(run_config_text(config).find("exclude_from_loading"), std::string::npos);
}

TEST(RunConfig, MeansTheFolderInWhichItLies) {
  const testing::TemporaryFolder folder;
  // As an earlier version wrote it: a relative folder, and a step to go back to.
  const std::string old = "[job]\ndump_folder = \"outputs\"\n[checkpoint]\nload_step = 5\n";
  write_file_atomically(folder / "config.toml", old);
  EXPECT_EQ(parsed<PretrainConfig>({"--config", folder / "config.toml"}).job.dump_folder, "outputs") << "no run lies there";
  write_file_atomically(folder / "metrics.jsonl", "");
  const auto config = parsed<PretrainConfig>({"--config", folder / "config.toml"});
  EXPECT_EQ(config.job.dump_folder, folder.path());
  EXPECT_EQ(config.checkpoint.load_step, -1);
  EXPECT_EQ(parsed<PretrainConfig>({"--config", folder / "config.toml", "job.dump_folder=new"}).job.dump_folder, "new");
}

TEST(RunConfig, TellsFineTuningFromPretraining) {
  const testing::TemporaryFolder folder;
  const auto configures = [&](const std::string& name, const std::string& text) {
    write_file_atomically(folder / name, text);
    return finetune_recipe_of(load_config_file(folder / name)) != nullptr;
  };
  EXPECT_TRUE(configures("a.toml", "[model]\npath = \"hf:a\"\n"));
  EXPECT_TRUE(configures("a.toml", "[training]\nsteps = 1\n[adapter]\nrank = 4\n"));
  EXPECT_TRUE(configures("a.yaml", "model:  # to start from\n  path: a\n"));
  EXPECT_TRUE(configures("a.yaml", "training:\n  steps: 1\nadapter:\n  rank: 4\n"));
  EXPECT_FALSE(configures("a.toml", "# a: b\n[dataset]\npath = \"model: x\"\n[model]\nname = \"gpt2\"\n"));
  EXPECT_FALSE(configures("a.yaml", "model:\n  name: gpt2\ndataset:\n  path: a\n"));
}

}  // namespace
}  // namespace rhea
