// What a resumed run reports as changed, and the defaults that depend on other settings.
#include "rhea/config/changed_settings.h"

#include "../core/temporary_folder.h"
#include "rhea/config/finetune_recipes.h"
#include "rhea/config/parse.h"
#include "rhea/config/run_config.h"
#include "rhea/config/spec/resolve.h"
#include "rhea/core/files.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <random>
#include <set>

namespace rhea {
namespace {

// Adds keys to the last section of its parent and to a section of its own, without overriding with_defaults().
struct ExtendedConfig : FinetuneConfig {
  double weight = 1;
  std::int64_t depth = 3;

  void declare(KeyTable& keys) override {
    FinetuneConfig::declare(keys);
    keys.add("weight", &weight, "a number");
    keys.section("mine", "What this recipe adds");
    keys.add("depth", &depth, "an integer");
  }
};

ExtendedConfig parse_extended(const std::vector<std::string>& arguments) {
  ExtendedConfig config;
  KeyTable keys = key_table_of(config);
  parse_arguments(keys, {"mine", "a recipe"}, arguments);
  note_invocation(keys, "mine");
  return config;
}

struct Choice {
  std::string name;
  std::array<std::string, 3> values;  // the first is the default
  Affects affects;
};

const std::vector<Choice> kChoices = {
    {"optimizer.lr", {"0.0005", "1e-3", "1"}, Affects::kTraining},
    {"debug.seed", {"0", "1", "2"}, Affects::kTraining},
    {"adapter.targets", {"", "wq", "wq,wv"}, Affects::kTraining},
    {"validation.share", {"0.02", "0.1", "0.5"}, Affects::kTraining},
    {"result.weight", {"1", "2.5", "-1"}, Affects::kTraining},
    {"mine.depth", {"3", "4", "5"}, Affects::kTraining},
    {"training.max_tokens", {"0", "100", "200"}, Affects::kLength},
    {"eval.freq", {"0", "1", "2"}, Affects::kResults},
    {"result.dtype", {"auto", "float32", "float16"}, Affects::kResults},
    {"job.description", {"", "a = \"b\"\n[mine]", "c"}, Affects::kNothing},
    {"checkpoint.interval", {"100", "1", "2"}, Affects::kNothing},
};

ExtendedConfig config_of(const std::vector<std::size_t>& chosen, const testing::TemporaryFolder& folder) {
  std::vector<std::string> arguments = {"job.dump_folder=" + (folder / "unused").string()};
  for (std::size_t i = 0; i < kChoices.size(); ++i) {
    arguments.push_back(kChoices[i].name + "=" + kChoices[i].values[chosen[i]]);
  }
  return parse_extended(arguments);
}

TEST(ChangedSettings, AreExactlyTheKeysThatDiffer) {
  const testing::TemporaryFolder folder;
  std::mt19937 random(1);  // NOLINT(*-random-generator-seed): reproducible
  std::vector<std::size_t> saved(kChoices.size());
  for (int resume = 0; resume < 25; ++resume) {
    write_file(folder / "config.toml", run_config_text(config_of(saved, folder)));
    std::vector<std::size_t> now = saved;
    for (unsigned changes = random() % 4; changes > 0; --changes) {
      now[random() % now.size()] = random() % 3;
    }
    std::set<std::pair<std::string, Affects>> expected;
    for (std::size_t i = 0; i < now.size(); ++i) {
      if (now[i] != saved[i]) {
        expected.emplace(kChoices[i].name, kChoices[i].affects);
      }
    }
    std::set<std::pair<std::string, Affects>> found;
    for (const ChangedSetting& change : changed_settings(folder / "config.toml", config_of(now, folder))) {
      found.emplace(change.name, change.affects);
    }
    ASSERT_EQ(found, expected) << "resume " << resume;
    saved = now;
  }
}

TEST(ChangedSettings, MatchKeysByName) {
  const std::vector<Setting> now = {{"b.new", "1", "1"}, {"b.newer", "2", "1"}, {"a.same", "7", "0"}, {"a.other", "2", "0"}};
  const SavedSettings saved = {{"a.other", "1"}, {"a.same", "7"}, {"c.dropped", "5"}};
  EXPECT_EQ(describe(compare_settings(saved, now)), "b.newer = 2 (was 1), a.other = 2 (was 1), no c.dropped (was 5)");
}

TEST(ChangedSettings, ValidationAffectsTrainingIfItChangesTheSplit) {
  const testing::TemporaryFolder folder;
  const auto effect = [&](const std::vector<std::string>& before, const std::vector<std::string>& now) {
    write_file(folder / "config.toml", run_config_text(parse_extended(before)));
    return changed_settings(folder / "config.toml", parse_extended(now)).at(0).affects;
  };
  EXPECT_EQ(effect({}, {"validation.enable=false"}), Affects::kTraining);
  EXPECT_EQ(effect({}, {"validation.path=/a.jsonl"}), Affects::kTraining);
  EXPECT_EQ(effect({"validation.path=/b.jsonl"}, {"validation.path=/a.jsonl"}), Affects::kResults);
}

TEST(Defaults, TheHelpShowsWhatARunGets) {
  for (const FinetuneRecipe& recipe : finetune_recipes()) {
    const auto described = recipe.make_config();
    KeyTable help = key_table_of(*described);
    help.describe_defaults();
    const auto resolved = recipe.make_config();
    resolved->dependent_defaults.hidden_size = [] { return 576; };
    const KeyTable keys = key_table_of(*resolved);
    resolve_settings(*resolved, keys, {});
    for (std::size_t i = 0; i < keys.keys().size(); ++i) {
      EXPECT_EQ(help.keys()[i].default_value, to_toml(keys.keys()[i].field)) << recipe.name << ": " << keys.keys()[i].full_name();
    }
  }
  const auto finetune = finetune_recipes().front().make_config();
  KeyTable help = key_table_of(*finetune);
  help.describe_defaults();
  const Key& lr = help.require_key("optimizer", "lr", "");
  EXPECT_EQ(lr.default_value + lr.default_note,
            "0.002 at hidden size 576, 0.00028 at 4096, 2e-05 with adapter.kind=none, 0.0005 with Muon or SGD");
}

}  // namespace
}  // namespace rhea
