#include "rhea/config/spec/resolve.h"

#include "rhea/config/parse.h"
#include "rhea/config/pretrain_config.h"
#include "rhea/config/recipes/dpo_config.h"
#include "rhea/config/spec/migrate.h"
#include "rhea/core/json_view.h"

#include <gtest/gtest.h>

namespace rhea {

// This program links no layer that could read a model or data for parse_config().
void resolve_run(KeyTable& /*keys*/) {}

namespace {

template <class Config = SftConfig>
struct Resolving {
  explicit Resolving(const std::vector<std::string>& settings = {}, const EarlierRuns& earlier = {})
      : keys(key_table_of(config)) {
    config.dependent_defaults.hidden_size = [] { return 576; };
    apply_overrides(keys, settings);
    resolve_settings(config, keys, earlier);
  }

  std::int64_t length_for(const ExampleLengths& lengths, const EarlierRuns& earlier = {}) {
    const auto fit = [this](std::int64_t wanted) { return std::min(wanted, context); };
    resolve_sequence_length(config, keys, earlier, {.measure = [&lengths] { return lengths; }, .longest_that_fits = fit});
    return config.training.seq_len;
  }

  Config config;
  KeyTable keys;
  std::int64_t context = 3000;
};

TableSpec ticket_table() {
  TableSpec table{.inputs = {"subject", "body"}, .outputs = {{.name = "team", .values = {"pay", "post"}}}};
  table.key.columns = {"body"};
  return table;
}

ParentModel ticket_model() {
  ParentModel parent{.dataset = as_trained(SftConfig().dataset, {.table = ticket_table()}), .split_by = "prompt_hash"};
  parent.dataset.system_prompt = "Route it.";
  return parent;
}

TEST(Resolve, TheSequenceLengthFollowsTheDataWithinMemory) {
  EXPECT_EQ(Resolving().length_for({.needed = 900}), 1024);
  EXPECT_EQ(Resolving().length_for({.needed = 1280}), 1280);
  EXPECT_EQ(Resolving<DpoConfig>().length_for({.needed = 5000}), 3000);
  EXPECT_EQ(Resolving({"training.seq_len=1024"}).length_for({.needed = 1280}), 1024);
  EXPECT_EQ(Resolving<FinetuneConfig>().length_for({.needed = 1280}), 1024);
}

TEST(Resolve, ReplayIsForNewAdaptersAtTheDefaultRate) {
  EXPECT_EQ(Resolving().config.adapter.replay, -1);
  EXPECT_EQ(Resolving<DpoConfig>().config.adapter.replay, -1);
  for (const char* setting : {"optimizer.lr=1e-3", "adapter.kind=none", "adapter.replay=0", "dataset.outputs=b"}) {
    EXPECT_EQ(Resolving({setting}).config.adapter.replay, 0) << setting;
  }
  const Resolving earlier({}, {.saved = FinetuneConfig()});
  EXPECT_EQ(earlier.config.adapter.replay, 0);
  EXPECT_EQ(earlier.config.training.learned_probability, 0);
}

TEST(Resolve, ADataPositionKeepsItsLength) {
  const EarlierRuns earlier{.position = PositionSettings{.dataset = {}, .seq_len = 1280}};
  EXPECT_EQ(Resolving().length_for({.needed = 2000}, earlier), 1280);
}

TEST(Resolve, SmallStepsLowerTheRate) {
  Resolving table(std::vector<std::string>{"dataset.inputs=a", "dataset.outputs=b"});
  EXPECT_EQ(table.length_for({.needed = 50, .longest = 50, .examples = 100, .tokens = 4000}), 256);
  EXPECT_DOUBLE_EQ(table.config.optimizer.lr, 1e-3);
}

TEST(Resolve, SmallStepsFitAShortContext) {
  Resolving table(std::vector<std::string>{"dataset.inputs=a", "dataset.outputs=b"});
  table.context = 256;
  EXPECT_EQ(table.length_for({.needed = 90, .longest = 90, .examples = 100, .tokens = 9000}), 256);
}

TEST(Resolve, AResumeKeepsWhatWasDerivedUnlessItIsGiven) {
  const EarlierRuns earlier{.saved = FinetuneConfig(),
                            .derived = {{"optimizer.lr", "7e-05"}, {"dataset.system_prompt", R"("Hi")"}}};
  const Resolving resumed({"adapter.kind=none"}, earlier);
  EXPECT_DOUBLE_EQ(resumed.config.optimizer.lr, 7e-5);
  EXPECT_EQ(resumed.config.dataset.system_prompt, "Hi");
  EXPECT_EQ(Resolving({"dataset.system_prompt="}, earlier).config.dataset.system_prompt, "");
}

TEST(Resolve, AChildTakesWhatItsUserLeavesOpen) {
  Resolving child;
  child.config.dataset = with_parent_columns(child.config.dataset, child.keys, ticket_model()).value_or(DatasetConfig());
  resolve_settings(child.config, child.keys, {});
  inherit_table(child.config, child.keys, ticket_model());
  inherit_prompt(child.config.dataset, child.keys, ticket_model());
  EXPECT_EQ(child.config.dataset.inputs, ticket_table().inputs);
  EXPECT_EQ(child.config.dataset.system_prompt, "Route it.");
  EXPECT_EQ(child.config.validation.split_by, "prompt_hash");
  EXPECT_EQ(spec_of(child.config.dataset).earlier.table.key.columns, ticket_table().key.columns);

  const Resolving other({"dataset.column_map=prompt=q"});
  EXPECT_FALSE(with_parent_columns(other.config.dataset, other.keys, ticket_model()));
}

TEST(Resolve, EveryKeyOfTheDataAndTheModelSaysWhatAChildDoesWithIt) {
  PretrainConfig pretrain;
  SftConfig finetune;
  for (const KeyTable& keys : {key_table_of(pretrain), key_table_of(finetune)}) {
    for (const Key& key : keys.keys()) {
      if (key.section == "dataset" || key.section == "model" || key.section == "adapter") {
        EXPECT_TRUE(keys.in_child(key)) << "declare " << key.full_name() << " with an InChild";
      }
    }
  }
}

TEST(Resolve, EmptyRowsAreInheritedOnlyForTheSameOutputs) {
  ParentModel parent = ticket_model();
  parent.dataset.empty_rows = "skip";
  const auto inherited = [&parent](const std::vector<std::string>& settings) {
    Resolving child(settings);
    inherit_table(child.config, child.keys, parent);
    return child.config.dataset.empty_rows;
  };
  EXPECT_EQ(inherited({"dataset.outputs=team"}), "skip");
  EXPECT_EQ(inherited({"dataset.outputs=team", "dataset.empty_rows=auto"}), "auto");
  EXPECT_EQ(inherited({"dataset.outputs=city"}), "auto");
}

TEST(Resolve, ARecipesOwnDefaultIsNotReplaced) {
  Resolving child;
  child.config.dataset.system_prompt = "Be brief.";
  inherit_prompt(child.config.dataset, child.keys, ticket_model());
  EXPECT_EQ(child.config.dataset.system_prompt, "Be brief.");
}

TEST(Resolve, TheRopeBaseComesFromTheCheckpointUnlessItIsGiven) {
  RunSpec saved{.config = {.path = "config.toml", .text = "[model]\nflavor = '1B'\nrope_theta = 100.0\n"}};
  saved.settings = read_toml_values("config.toml", saved.config.text);
  const auto theta = [&saved](const std::vector<std::string>& settings, bool resumes) {
    PretrainConfig config;
    KeyTable keys = key_table_of(config);
    apply_overrides(keys, settings);
    adopt_loaded_run(config, keys, {.spec = std::make_shared<const RunSpec>(saved), .resumes = resumes});
    return config.model.rope_theta;
  };
  for (const bool resumes : {false, true}) {
    EXPECT_EQ(theta({}, resumes), 100);
    EXPECT_EQ(theta({"model.rope_theta=7"}, resumes), 7);
    EXPECT_EQ(theta({"model.rope_theta=0"}, resumes), 0);
  }
}

TEST(RunSpecFile, ReadsBackWhatItWrites) {
  const RunSpec spec{.derived = {{"dataset.inputs", R"(["a"])"}},
                     .data = {.stamp = UINT64_MAX,
                              .format = DataFormat::kChat,
                              .roles = {PathRole::kText, PathRole::kUsual},
                              .thinking = ThinkingChoice::kOn,
                              .has_pictures = true,
                              .table = ticket_table()},
                     .architecture = {{"heads", 3}}};
  const std::string name = kRunSpecName;
  std::string text = run_spec_json(spec);
  RunSpec read;
  parse_run_spec(JsonParser().parse(name, text), read);
  EXPECT_EQ(run_spec_json(read), run_spec_json(spec));
  EXPECT_EQ(read.data.stamp, UINT64_MAX);
  EXPECT_EQ(read.data.roles, spec.data.roles);
}

RunSpec stored_run(const std::string& config) {
  RunSpec spec{.config = {.path = "none/config.toml", .text = config}};
  read_stored_run(spec);
  return spec;
}

TEST(Migration, ARunWithoutASpecKeepsItsPromptsAndItsSplit) {
  const RunSpec spec = stored_run("[dataset]\nformat = 'preference'\nprefetch = 4\n");
  EXPECT_EQ(spec.setting("dataset.thinking"), R"("verbatim")");
  EXPECT_EQ(spec.setting("validation.split_by"), R"("position")");
  EXPECT_TRUE(spec.may_be_read_differently);
}

TEST(Migration, RemovedKeysLeaveTheConfigAndItsLinesKeepTheirNumbers) {
  const RunSpec spec =
      stored_run("[dataset]\nformat = \"preference_v1\"\nreader_version = 7\n[fault_tolerance]\nfragment_by = \"tensors\"\n");
  EXPECT_EQ(spec.config.text, "[dataset]\nformat = \"preference\"\n\n[fault_tolerance]\n\n");
  EXPECT_FALSE(spec.settings.contains("dataset.reader_version"));
  EXPECT_TRUE(spec.data.has_pictures);
  EXPECT_TRUE(spec.may_be_read_differently);
}

TEST(Migration, ACopiedConfigLosesOnlyWhatChangesNothing) {
  EXPECT_EQ(migrate_copied_config({.path = "a.toml", .text = "[dataset]\r\nreader_version = 5\r\n"}).text, "[dataset]\r\n\r\n");
  const std::string other_reader = "[dataset]\nreader_version = 2\n";
  EXPECT_EQ(migrate_copied_config({.path = "a.toml", .text = other_reader}).text, other_reader);
}

}  // namespace
}  // namespace rhea
