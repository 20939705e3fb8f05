// Wrong configurations and what each is told: the whole message, since a part of it would not show that the rest helps.
#include "rhea/config/finetune_config.h"
#include "rhea/config/generate_config.h"
#include "rhea/config/other_trainers.h"
#include "rhea/config/recipes/dpo_config.h"
#include "rhea/config/recipes/grpo_config.h"
#include "tests/unit/config/parse_helpers.h"

#include <gtest/gtest.h>
#include <sys/stat.h>

namespace rhea {
namespace {

using testing::refusal;

struct Case {
  std::string text;
  std::string message;
};

std::string repeated(std::string_view text, int times) {
  std::string result;
  for (int i = 0; i < times; ++i) {
    result += text;
  }
  return result;
}

TEST(Refusal, OnTheCommandLine) {
  const std::vector<std::pair<std::vector<std::string>, std::string>> cases = {
      {{"training.stpes=5"}, "[training] has no key \"stpes\"; did you mean \"steps\"?"},
      {{"trainin.steps=5"}, "there is no section \"trainin\"; did you mean \"training\"?"},
      {{"training.lr=5"}, "[training] has no key \"lr\"; did you mean \"optimizer.lr\"?"},
      {{"comm.elephant=5"},
       "[comm] has no key \"elephant\"; there are: init_timeout_seconds, train_timeout_seconds, collectives"},
      {{"steps=5"}, "\"steps=5\" is not a setting; did you mean \"training.steps=5\" or \"validation.steps=5\"?"},
      {{"--lr", "5"}, "\"--lr\" is not a setting; did you mean \"optimizer.lr=5\"?"},
      {{"--lr"}, "\"--lr\" is not a setting; did you mean \"optimizer.lr\"?"},
      {{"learning_rate=5"}, "\"learning_rate=5\" is not a setting; did you mean \"optimizer.lr=5\"?"},
      {{"--learning-rate", "5"}, "\"--learning-rate\" is not a setting; did you mean \"optimizer.lr=5\"?"},
      {{"bf16=true"}, "\"bf16=true\" is not a setting; did you mean \"training.mixed_precision_param=bfloat16\"?"},
      {{"gradient_accumulation_steps=4"},
       "\"gradient_accumulation_steps=4\" is not a setting; did you mean \"training.global_batch_size\"?"},
      {{"data=my texts/"}, "\"data=my texts/\" is not a setting; did you mean \"dataset.path\"?"},
      {{"optimizer.learning_rate=5"}, "[optimizer] has no key \"learning_rate\"; did you mean \"optimizer.lr\"?"},
      {{"training.batch_size=5"}, "[training] has no key \"batch_size\"; did you mean \"training.local_batch_size\"?"},
      {{"validation.batch_size=5"}, "[validation] has no key \"batch_size\"; did you mean \"validation.local_batch_size\"?"},
      {{"data.path=x"}, "there is no section \"data\"; did you mean \"dataset\"?"},
      {{"--confg", "x.toml"}, "\"--confg\" is not a setting; did you mean \"--config\"?"},
      {{"run.toml"}, "\"run.toml\" is not a setting; did you mean \"--config run.toml\"?"},
      {{"table.csv"}, "\"table.csv\" is not a setting; write section.key=value (--help-all lists the keys)"},
      {{"elephant"}, "\"elephant\" is not a setting; write section.key=value (--help-all lists the keys)"},
      {{"/"}, "\"/\" is not a setting; did you mean \"dataset.path=/\"?"},
      {{".steps=5"}, "\".steps=5\" is not a setting; write section.key=value (--help-all lists the keys)"},
      {{"training.=5"}, "\"training.=5\" is not a setting; write section.key=value (--help-all lists the keys)"},
      {{""}, "\"\" is not a setting; write section.key=value (--help-all lists the keys)"},
      {{"--config"}, "--config needs a value after it"},
      {{"training.steps"}, "training.steps needs a value: write training.steps=..."},
      {{"training.steps", "5"}, "training.steps needs a value: write training.steps=5"},
      {{"checkpoint.enable"}, "checkpoint.enable needs a value: write checkpoint.enable=true"},
      {{"--training.steps"}, "--training.steps needs a value after it: expected an integer of at least 1"},
      {{"--training.steps", "--training.seq_len=5"},
       "--training.steps needs a value after it: expected an integer of at least 1"},
      {{"training.steps=many"}, "training.steps: expected an integer of at least 1, got \"many\""},
      {{"training.steps="}, "training.steps: expected an integer of at least 1, got \"\""},
      {{"training.steps=0"}, "training.steps: expected an integer of at least 1, got 0"},
      {{"training.steps=1.5"}, "training.steps: expected an integer of at least 1, got 1.5"},
      {{"training.steps=5 "}, "training.steps: expected an integer of at least 1, got \"5 \""},
      {{"training.steps=+-5"}, "training.steps: expected an integer of at least 1, got \"+-5\""},
      {{"training.max_tokens=9223372036854775808"},
       "training.max_tokens: expected an integer of at least 0, got 9.223372036854776e+18"},
      {{"training.max_tokens=nan"}, "training.max_tokens: expected an integer of at least 0, got nan"},
      {{"training.local_batch_size=9999999999"},
       "training.local_batch_size: expected an integer from 1 to 1048576, got 9999999999"},
      {{"optimizer.lr=nan"}, "optimizer.lr: expected a number of at least 0, got nan"},
      {{"optimizer.lr=inf"}, "optimizer.lr: expected a number of at least 0, got inf"},
      {{"optimizer.lr=1e999"}, "optimizer.lr: expected a number of at least 0, got \"1e999\""},
      {{"optimizer.lr=-1e-4"}, "optimizer.lr: expected a number of at least 0, got -0.0001"},
      {{"optimizer.beta1=1"}, "optimizer.beta1: expected a number of at least 0 and below 1, got 1.0"},
      {{"lr_scheduler.decay_ratio=1.5"}, "lr_scheduler.decay_ratio: expected a number of at most 1, got 1.5"},
      {{"validation.share=0.6"}, "validation.share: expected a number from 0 to 0.5, got 0.6"},
      {{"checkpoint.enable=yes"}, "checkpoint.enable: expected true or false, got \"yes\""},
      {{"dataset.weights=1,x"}, "dataset.weights: expected a list of numbers, each above 0, got [\"1\", \"x\"]"},
      {{"dataset.weights=1,nan"}, "dataset.weights: expected a list of numbers, each above 0, got [1.0, nan]"},
      {{"job.device=gpu"}, "job.device: expected one of auto, cpu, cuda, got \"gpu\"; did you mean \"cpu\"?"},
      {{"optimizer.name=adamw"},
       "optimizer.name: expected one of AdamW, AdamW8bit, SGD, Muon, got \"adamw\"; did you mean \"AdamW\"?"},
      {{"activation_checkpoint.mode=op"}, "activation_checkpoint.mode: expected one of none, full, selective, got \"op\""},
      {{"checkpoint.exclude_from_loading=data,optimiser"},
       "checkpoint.exclude_from_loading: expected a list of optimizer, lr_scheduler, data, tokenizer, got [\"data\", "
       "\"optimiser\"]"},
      {{"job.description=\xff"}, "job.description: expected text, got \"\\xff\" (not UTF-8, or with a zero byte in it)"},
      {{"job.device=" + repeated("x", 1000)},
       "job.device: expected one of auto, cpu, cuda, got \"" + repeated("x", 59) + " ... (922 bytes) ... " + repeated("x", 19) +
           "\""},
  };
  for (const auto& [arguments, message] : cases) {
    EXPECT_EQ(refusal(arguments), "command line: " + message);
  }
}

TEST(Refusal, InToml) {
  const std::vector<Case> cases = {
      {"[training]\nstpes = 5\n", "run.toml:2: [training] has no key \"stpes\"; did you mean \"steps\"?"},
      {"\n[trainin]\n", "run.toml:2: there is no section \"trainin\"; did you mean \"training\"?"},
      {"lr = 5\n", "run.toml:1: there is no section \"lr\"; did you mean \"optimizer.lr\"?"},
      {"training = 5\n", "run.toml:1: \"training\" is a section: write [training] and its keys below"},
      {"[[training]]\nsteps = 5\n", "run.toml:1: \"training\" is a section: write [training] and its keys below"},
      {"[training]\nsteps = \"5\"\n", "run.toml:2: training.steps: expected an integer of at least 1, got \"5\""},
      {"[training]\nsteps = 0x0\n", "run.toml:2: training.steps: expected an integer of at least 1, got 0"},
      {"[training]\nsteps = true\n", "run.toml:2: training.steps: expected an integer of at least 1, got true"},
      {"[training]\nsteps = 1.5\n", "run.toml:2: training.steps: expected an integer of at least 1, got 1.5"},
      {"[training]\nsteps = 1979-05-27\n", "run.toml:2: training.steps: expected an integer of at least 1, got a date or time"},
      {"[training]\nsteps = {a = 1}\n", "run.toml:2: training.steps: expected an integer of at least 1, got a table"},
      {"[training.steps]\n", "run.toml:1: training.steps: expected an integer of at least 1, got a table"},
      {"[training]\nsteps = [5]\n", "run.toml:2: training.steps: expected an integer of at least 1, got [5.0]"},
      {"[training]\nsteps = [5, \"5\"]\n",
       "run.toml:2: training.steps: expected an integer of at least 1, got a list of mixed or nested values"},
      {"[dataset]\nweights = [1, 0]\n", "run.toml:2: dataset.weights: expected a list of numbers, each above 0, got [1.0, 0.0]"},
      {"[dataset]\nweights = true\n", "run.toml:2: dataset.weights: expected a list of numbers, each above 0, got true"},
      {"[training]\nsteps = [\"5\"]\n", "run.toml:2: training.steps: expected an integer of at least 1, got [\"5\"]"},
      {"[training]\nnorm_type = 2\n", "run.toml:2: training.norm_type: expected one of 2, inf, got 2; write \"2\", with quotes"},
      {"[model]\ntie_embeddings = true\n",
       "run.toml:2: model.tie_embeddings: expected one of default, true, false, got true; write \"true\", with quotes"},
      {"[optimizer]\nlr = nan\n", "run.toml:2: optimizer.lr: expected a number of at least 0, got nan"},
      {"[job]\ndump_folder = \"a\\u0000b\"\n",
       "run.toml:2: job.dump_folder: expected text, got \"a\\u0000b\" (not UTF-8, or with a zero byte in it)"},
      {"[job]\n\"\\u001b[31m\" = 1\n",
       "run.toml:2: [job] has no key \"\\u001B[31m\"; there are: dump_folder, description, device, print_config, recipe, "
       "fail_if_unfinished"},
      {"[job]\ndescription = \"\xff\"\n", "run.toml:2: this line is not UTF-8 text"},
      {"[training]\n" + repeated("a.", 100000) + "a = 1\n", "run.toml:2: this key has more than 64 dots"},
      {"[" + repeated("\"=\".", 100000) + "a]\n", "run.toml:1: this key has more than 64 dots"},
      {"[training]\nsteps = {" + repeated("a.", 100000) + "a = 1}\n", "run.toml:2: this key has more than 64 dots"},
  };
  for (const auto& [text, message] : cases) {
    EXPECT_EQ(refusal("run.toml", text), message);
  }
}

// The words of a syntax error are toml++'s and yaml-cpp's own; the place is ours.
TEST(Refusal, SyntaxErrorsHaveAPlace) {
  for (const auto& [text, place] : std::vector<Case>{{"[training]\nsteps = \n", "run.toml:2:"},
                                                     {"[training]\nsteps = 5\nsteps = 6\n", "run.toml:3:"},
                                                     {"[training]\nsteps = 5\n[training]\n", "run.toml:3:"},
                                                     {"[training\n", "run.toml:1:"},
                                                     {"[job]\ndescription = \"open\n", "run.toml:2:"},
                                                     {"[training]\nsteps = 99999999999999999999\n", "run.toml:2:"},
                                                     {"[training]\nsteps = " + repeated("[", 100000), "run.toml:2:"},
                                                     {"[training]\nsteps = " + repeated("{a=", 100000), "run.toml:2:"}}) {
    EXPECT_TRUE(refusal("run.toml", text).starts_with(place)) << refusal("run.toml", text);
  }
  for (const auto& [text, place] : std::vector<Case>{{"training: {steps: 5\n", "run.yaml:"},
                                                     {"training:\n  steps: *nowhere\n", "run.yaml:2:10: "},
                                                     {"training:\n\tsteps: 5\n", "run.yaml:2:7: "},
                                                     {"a: b: c\n", "run.yaml:1:5: "}}) {
    EXPECT_TRUE(refusal("run.yaml", text).starts_with(place)) << refusal("run.yaml", text);
  }
}

TEST(Refusal, SyntaxErrorsSayWhatToWrite) {
  for (const auto& [line, advice] :
       std::vector<Case>{{"flavor = debugmodel # the small one", "; text needs quotes: flavor = \"debugmodel\""},
                         {"path = my_texts/", "; text needs quotes: path = \"my_texts/\""},
                         {"enable = yes", "; write enable = true"},
                         {"enable = False\r", "; write enable = false"},
                         {"steps = 1,000", "; numbers are written 1000, 0.001 or 1e-3, and text in quotes"},
                         {"lr = .001", "; numbers are written 1000, 0.001 or 1e-3, and text in quotes"},
                         {"steps: 5", "; TOML has key = value (key: value is YAML, in a file named .yaml)"}}) {
    for (const std::string end : {"", "\n[job]\n"}) {
      const std::string message = refusal("run.toml", "# a comment\n[training]\n" + line + end);
      EXPECT_TRUE(message.starts_with("run.toml:3:") && message.ends_with(advice)) << message;
    }
  }
}

TEST(Refusal, InYaml) {
  const std::vector<Case> cases = {
      {"training:\n  stpes: 5\n", "run.yaml:2: [training] has no key \"stpes\"; did you mean \"steps\"?"},
      {"trainin:\n  steps: 5\n", "run.yaml:1: there is no section \"trainin\"; did you mean \"training\"?"},
      {"lr: 5\n", "run.yaml:1: \"lr\" is outside any section: write lr indented below optimizer:"},
      {"learning_rate: 5\n", "run.yaml:1: \"learning_rate\" is outside any section: write lr indented below optimizer:"},
      {"training: 5\n", "run.yaml:1: \"training\" is a section: write its keys indented below it"},
      {"training: [5]\n", "run.yaml:1: \"training\" is a section: write its keys indented below it"},
      {"- training\n", "run.yaml:1: expected sections such as \"training:\", got a list"},
      {"training\n", "run.yaml:1: expected sections such as \"training:\", got a single value"},
      {"training:\n  steps: 5\n  steps: 6\n", "run.yaml:3: training.steps is set twice"},
      {"training:\n  steps: 5\ntraining:\n  steps: 6\n", "run.yaml:3: section \"training\" appears twice"},
      {"training:\n  steps: \"5\"\n", "run.yaml:2: training.steps: expected an integer of at least 1, got \"5\""},
      {"training:\n  steps: many\n", "run.yaml:2: training.steps: expected an integer of at least 1, got \"many\""},
      {"training:\n  steps:\n", "run.yaml:2: training.steps: expected an integer of at least 1, got nothing"},
      {"training:\n  steps: {a: 1}\n", "run.yaml:2: training.steps: expected an integer of at least 1, got a map"},
      {"training:\n  steps: [5]\n", "run.yaml:2: training.steps: expected an integer of at least 1, got [\"5\"]"},
      {"checkpoint:\n  enable: on\n", "run.yaml:2: checkpoint.enable: expected true or false, got \"on\""},
      {"checkpoint:\n  exclude_from_loading: [[data]]\n",
       "run.yaml:2: checkpoint.exclude_from_loading: expected a list of optimizer, lr_scheduler, data, tokenizer, got a nested "
       "list or map"},
      {"optimizer:\n  lr: .nan\n", "run.yaml:2: optimizer.lr: expected a number of at least 0, got \".nan\""},
      {"? [training]\n: 5\n", "run.yaml:1: expected the name of a section, got a list or a map"},
      {"training: {steps: 1}\n---\ntraining: {steps: 2}\n", "run.yaml:2: a second YAML document begins here; expected only one"},
      {"a: 1\n...\nb: 2\n", "run.yaml:3: a second YAML document begins here; expected only one"},
      {",", "run.yaml:1: expected sections such as \"training:\", got nothing"},
      {"job:\n  description: \xff\n", "run.yaml:2: this line is not UTF-8 text"},
      {"training:\n  steps: &a [*a]\n",
       "run.yaml:2: training.steps: expected an integer of at least 1, got a nested list or map"},
      {"training:\n  steps: " + repeated("[", 100000), "run.yaml:2: nested too deeply"},
      {repeated("- ", 100000), "run.yaml:1: nested too deeply"},
      {repeated("{a: ", 100000), "run.yaml:1: nested too deeply"},
      {repeated("? ", 100000), "run.yaml:1: nested too deeply"},
  };
  for (const auto& [text, message] : cases) {
    EXPECT_EQ(refusal("run.yaml", text), message);
  }
}

// Ten anchors, each ten times the one before: ten billion elements for whoever walks them.
TEST(Refusal, OfAYamlBombIsQuick) {
  std::string text = "training:\n  steps: &a0 [x, x, x, x, x, x, x, x, x, x]\n";
  for (int i = 1; i < 10; ++i) {
    text += fmt::format("  x{}: &a{} [{}*a{}]\n", i, i, repeated(fmt::format("*a{}, ", i - 1), 9), i - 1);
  }
  EXPECT_EQ(refusal("run.yaml", text).substr(0, 80),
            "run.yaml:2: training.steps: expected an integer of at least 1, got [\"x\", \"x\", \"x");
  text.replace(text.find("steps"), 5, "job");
  EXPECT_EQ(refusal("run.yaml", "training: {steps: &a [&b [&c [x]], *b, *b]}\n"),
            "run.yaml:1: training.steps: expected an integer of at least 1, got a nested list or map");
}

TEST(Refusal, OfNamesThatResembleAKey) {
  PretrainConfig config;
  const KeyTable table = key_table_of(config);
  EXPECT_TRUE(table.has_key("training.steps"));
  for (const char* name :
       {"", "training", "training.", "training_steps", "training..steps", "draining.steps", "training.stops"}) {
    EXPECT_FALSE(table.has_key(name)) << name;
  }
}

TEST(Refusal, KnowsTheNamesOfOtherTrainers) {
  PretrainConfig pretrain;
  GenerateConfig generate;
  DpoConfig dpo;
  GrpoConfig grpo;
  ChatConfig chat;
  SftConfig sft;
  for (const ForeignNames& foreign : foreign_names()) {
    KeyTable table = key_table_of(pretrain);
    if (!table.has_key(foreign.key())) {
      table = foreign.key().starts_with("chat.") ? key_table_of(chat) : key_table_of(generate);
    }
    if (!table.has_key(foreign.key())) {
      table = key_table_of(sft);
    }
    if (!table.has_key(foreign.key())) {
      table = foreign.key().starts_with("dpo.") ? key_table_of(dpo) : key_table_of(grpo);
    }
    ASSERT_TRUE(table.has_key(foreign.key())) << foreign.names << " lead to " << foreign.setting;
    if (foreign.setting.find('=') < foreign.setting.size() - 1) {
      EXPECT_NO_THROW(apply_overrides(table, std::vector<std::string>{std::string(foreign.setting)}));
    }
  }
}

TEST(Refusal, OfFiles) {
  const testing::TemporaryFolder folder;
  const auto told = [&](const std::string& name) {
    std::string message = refusal({"--config", (folder / name).string()});
    const std::string prefix = folder.path().string() + "/";
    if (const auto at = message.find(prefix); at != std::string::npos) {
      message.erase(at, prefix.size());
    }
    return message;
  };
  make_folder(folder / "folder.toml");
  write_file_atomically(folder / "run.json", "{}");
  write_file_atomically(folder / "huge.toml", std::string((1 << 20) + 1, '#'));
  ASSERT_EQ(mkfifo((folder / "pipe.yaml").c_str(), 0600), 0);
  EXPECT_TRUE(told("missing.toml").starts_with("configuration missing.toml: there is no such file"));
  EXPECT_EQ(told("folder.toml"), "configuration: folder.toml: this is a folder, not a file");
  EXPECT_EQ(told("pipe.yaml"), "configuration: pipe.yaml: not a regular file");
  EXPECT_EQ(told("huge.toml"), "configuration: huge.toml: the file has 1048577 bytes, but at most 1048576 are allowed");
  EXPECT_EQ(told("run.json"), "run.json: a configuration must be a .toml or .yaml file");
}

TEST(Check, NamesKeysAndNumbers) {
  const std::vector<std::pair<std::vector<std::string>, std::string>> cases = {
      {{"dataset.path="},
       "dataset.path is not set: name a folder or files of text, .jsonl, .json, .csv, .tsv, .parquet, .arrow or .bin "
       "(dataset.path=my_texts/)"},
      {{"job.dump_folder="}, "job.dump_folder is empty: name a folder for the run"},
      {{"dataset.cache_folder="}, "dataset.cache_folder is empty: name a folder for tokenized data"},
      {{"training.global_batch_size=0"},
       "training.global_batch_size = 0: expected at least 1, or -1 for local_batch_size times the number of ranks"},
      {{"training.global_batch_size=12"}, "training.global_batch_size = 12 is not a multiple of training.local_batch_size = 8"},
      {{"parallelism.data_parallel_shard_degree=0"},
       "parallelism.data_parallel_shard_degree = 0: expected at least 1, or -1 for all ranks"},
      {{"parallelism.data_parallel_replicate_degree=0"},
       "parallelism.data_parallel_replicate_degree = 0: expected at least 1, or -1 for as many as there are ranks for"},
      {{"optimizer.momentum=0.5"},
       "optimizer.momentum = 0.5 has no effect with optimizer.name=AdamW: leave it out (AdamW has optimizer.beta1 instead)"},
      {{"tokenizer.vocab_size=500", "model.vocab_size=400"},
       "tokenizer.vocab_size = 500 is larger than model.vocab_size = 400: the model needs an embedding for each token"},
      {{"validation.steps=0"},
       "validation.steps = 0: expected at least 1, or -1 for the whole set (validation.enable=false turns it off)"},
      {{"dataset.packing=best_fit", "model.document_mask=false"},
       "dataset.packing = \"best_fit\" packs whole documents, which must not see each other: set model.document_mask=true, "
       "or use dataset.packing=concat"},
      {{"dataset.path=a,b", "dataset.weights=1"},
       "dataset.weights has 1 numbers, but dataset.path has 2 paths: give each path one weight"},
      {{"dataset.overlong=drop"},
       "dataset.overlong = \"drop\" needs dataset.packing=greedy or none: dataset.packing=concat always splits documents "
       "where a sequence ends"},
      {{"dataset.format=chat"}, "dataset.format=chat needs tokenizer.path: a tokenizer can only be trained on plain text"},
      {{"dataset.format=chat", "tokenizer.path=t", "dataset.text_key=body"},
       "dataset.text_key works only with dataset.format=text, but the format is chat"},
      {{"dataset.format=chat", "tokenizer.path=t", "dataset.document_start=x"},
       "dataset.document_start works only with dataset.format=text, but the format is chat"},
      {{"dataset.format=chat", "tokenizer.path=t", "dataset.prompt_template={{ a }}"},
       "dataset.prompt_template works only with dataset.format=instruct, but the format is chat"},
      {{"dataset.format=instruct", "tokenizer.path=t", "dataset.chat_template=x.jinja"},
       "dataset.chat_template works only with dataset.format=chat or preference, but the format is instruct"},
      {{"dataset.format=instruct", "tokenizer.path=t", "dataset.chat_date=2025-01-01"},
       "dataset.chat_date works only with dataset.format=chat or preference, but the format is instruct"},
      {{"dataset.column_map=a=b"},
       "dataset.column_map works only with dataset.format=instruct, chat or preference, but the format is text"},
      {{"dataset.train_on=all"},
       "dataset.train_on works only with dataset.format=instruct, chat or preference, but the format is text"},
      {{"dataset.format=preference", "tokenizer.path=t"},
       "dataset.format=preference: this recipe cannot train on pairs of answers. To train on the chosen answers only, use "
       "dataset.format=chat dataset.column_map=messages=chosen; to train on the pairs, use rhea dpo (job.recipe=dpo)"},
      {{"checkpoint.enable=false", "checkpoint.load_step=5"}, "checkpoint.load_step = 5 needs checkpoint.enable=true"},
      {{"checkpoint.enable=false", "checkpoint.initial_load_path=old"},
       "checkpoint.initial_load_path = \"old\" needs checkpoint.enable=true"},
      {{"--profiling.enable_profiling", "profiling.profile_freq=3"},
       "profiling.profiler_warmup = 3 and profiling.profiler_active = 1 together are more steps than profiling.profile_freq = 3"},
  };
  for (const auto& [arguments, message] : cases) {
    PretrainConfig config;
    config.dataset.path = {"texts"};
    testing::parse(config, arguments);
    EXPECT_EQ(testing::message_of<UsageError>([&] { check(config); }), message);
  }
}

TEST(Check, PassesWhatIsRight) {
  PretrainConfig config;
  testing::parse(config, {"dataset.path=texts", "training.global_batch_size=16", "optimizer.name=SGD", "optimizer.momentum=0.9",
                          "--checkpoint.enable", "checkpoint.load_step=5", "dataset.packing=first_fit", "dataset.overlong=drop"});
  EXPECT_NO_THROW(check(config));
}

template <class Config>
std::string told(const std::vector<std::string>& arguments) {
  return testing::message_of<UsageError>([&] {
    Config config;
    testing::parse(config, arguments);
    check(config);
  });
}

TEST(CheckArguments, WithoutStartingTheRecipe) {
  EXPECT_EQ(told<PretrainConfig>({"dataset.path=x"}), "");
  EXPECT_EQ(told<GenerateConfig>({"generate.model=outputs"}), "");
  EXPECT_EQ(told<GenerateConfig>({}), "generate.model is not set: name a run's folder (generate.model=outputs) or another model");
  EXPECT_EQ(told<GenerateConfig>({"training.steps=5"}), "command line: there is no section \"training\"; there are: generate");
}

}  // namespace
}  // namespace rhea
