// What a fine-tune does with the run that its folder holds, or that it starts from.
#include "rhea/config/parse.h"
#include "rhea/eval/confidence/confidence.h"
#include "rhea/finetune/plan/finetune_plan.h"
#include "rhea/finetune/prepare_model.h"
#include "rhea/finetune/selection/held_out_evaluator.h"
#include "rhea/finetune/tuned_defaults.h"
#include "rhea/serve/predict/prediction_file.h"
#include "rhea/train/build.h"
#include "rhea/train/run/bookkeeping.h"
#include "tests/unit/core/messages.h"
#include "tests/unit/core/parsed_json.h"
#include "tests/unit/core/temporary_folder.h"
#include "tests/unit/pretrained/tiny_llama.h"

#include <sstream>

namespace rhea::test {
namespace {

void run_finetune(const std::string& command) {
  std::istringstream stream(command);
  std::vector<std::string> words(std::istream_iterator<std::string>(stream), {});
  std::vector<char*> arguments;
  for (std::string& word : words) {
    arguments.push_back(word.data());
  }
  SftConfig config;
  parse_finetune_config(config, {"finetune", ""}, static_cast<int>(arguments.size()), arguments.data());
  const World world({.device = "cpu"});
  const FinetunePlan plan(config, world);
  const DataLoaders loaders = build_loaders(plan);
  TrainableModel model = build_model(plan);
  const auto optimizer = build_optimizer(config.optimizer, trained_parameters(*model));
  TrainingRun run(plan, loaders, model, *optimizer);
  HeldOutEvaluator evaluator = build_evaluator(plan, run);
  while (should_continue_training(run)) {
    const StepLosses losses = compute_gradients(run, begin_step(run), cross_entropy);
    const StepTotals totals = compute_global_losses(run, losses);
    const double lr = run.learning_rate();
    end_step(run, losses, totals, run_optimizer_step(run, lr, totals), lr);
    evaluate_if_due(run, evaluator);
  }
  end_run(run);
  write_results(plan, evaluator);
}

// Returns the log and the error, as messages_of() does.
std::string try_finetune(const std::string& settings = "") {
  ::testing::internal::CaptureStdout();
  std::string log = messages_of([&settings] {
    run_finetune(
        "finetune model.path=./base dataset.path=chats.csv job.dump_folder=run dataset.epochs=0 training.steps=2 "
        "training.seq_len=64 training.global_batch_size=2 training.mixed_precision_param=float32 validation.share=0.2 "
        "lr_scheduler.warmup_steps=1 lr_scheduler.total_steps=6 checkpoint.interval=2 validation.enable=false "
        "result.answers=0 metrics.log_freq=1 metrics.final_plot=false " +
        settings);
  });
  ::testing::internal::GetCapturedStdout();
  return log;
}

std::string finish_finetune(const std::string& settings = "") {
  std::string log = try_finetune(settings);
  expect_lacks(log, "exit ");
  return log;
}

void write_chats(const std::string& path, const std::string& row, int count = 20) {
  write_file(path, "prompt,response\n" + numbered(row + "\n", count));
}

// Returns a field of the JSON lines that have the field `beside`, each value followed by a space.
std::string values_in(const std::string& path, std::string_view field, std::string_view beside) {
  std::istringstream lines(read_file(path));
  std::string values;
  for (std::string line; std::getline(lines, line);) {
    if (const ParsedJson json(line); json.top().has(beside)) {
      values += json.top()[field].to_json() + " ";
    }
  }
  return values;
}

std::string trained_steps(const std::string& run) {
  return values_in(run + "/metrics.jsonl", "step", "grad_norm");
}

std::string scored_prompts(const std::string& run) {
  return values_in(run + "/eval/examples.jsonl", "prompt", "reference");
}

std::string adapter_of(const std::string& run) {
  return read_file(run + "/adapter/adapter_model.safetensors");
}

// Works in a folder of its own.
class UsedFolder : public ::testing::Test {
 protected:
  void SetUp() override {
    std::filesystem::current_path(folder_.path());
    write_tiny_llama("base");
    write_chats("chats.csv", "Q#,Yes");
  }
  void TearDown() override { std::filesystem::current_path(start_); }

 private:
  std::filesystem::path start_ = std::filesystem::current_path();
  testing::TemporaryFolder folder_;
};

TEST_F(UsedFolder, AResumeEqualsAnUninterruptedRunAlsoAfterDamage) {
  finish_finetune("adapter.dropout=0.1 training.steps=6 job.dump_folder=whole");
  finish_finetune("adapter.dropout=0.1 training.steps=4");
  std::filesystem::resize_file("run/checkpoint/step-4/index.json", 10);
  expect_has(finish_finetune("adapter.dropout=0.1 training.steps=6"), "other settings: training.steps = 6 (was 4)");
  EXPECT_TRUE(adapter_of("run") == adapter_of("whole"));
  EXPECT_EQ(trained_steps("run"), "1 2 3 4 5 6 ");
  EXPECT_EQ(values_in("run/metrics.jsonl", "tokens", "grad_norm"), values_in("whole/metrics.jsonl", "tokens", "grad_norm"));
}

TEST_F(UsedFolder, AFinishedRunRejectsSettingsThatChangeTraining) {
  finish_finetune("validation.enable=true");
  const std::string before = read_file("run/config.toml") + adapter_of("run");
  for (const auto& [settings, answer] : {
           std::pair{"", "exit 0: nothing to do"},
           {"checkpoint.interval=3 dataset.cache_folder=other", "exit 0: nothing to do"},
           {"debug.seed=7", "exit 2*other settings*debug.seed = "},
           {"adapter.dropout=0.1", "exit 2*other settings*adapter.dropout = "},
           {"validation.share=0.4", "exit 2*other settings*validation.share = "},
           {"validation.enable=false", "exit 2*other settings*validation.enable = "},
           {"training.steps=3 adapter.rank=3", "exit 2*adapter.rank"},
           {"training.steps=3 optimizer.name=SGD", "exit 2*exclude_from_loading=optimizer"},
           {"checkpoint.enable=false", "exit 2*already holds a run with checkpoints"},
           {"checkpoint.folder=other", "exit 2*set checkpoint.folder=checkpoint"},
           {"checkpoint.load_step=1", "exit 2*no complete checkpoint of that step; there are: 2"},
           {"job.dump_folder=base", "exit 2*would overwrite its base model"},
       }) {
    expect_has(try_finetune(std::string("validation.enable=true ") + settings), answer);
  }
  EXPECT_TRUE(read_file("run/config.toml") + adapter_of("run") == before);
}

TEST_F(UsedFolder, ChangedDataAndBaseWeightsAreNoticed) {
  finish_finetune();
  write_chats("chats.csv", "Q#,Yep");
  expect_has(try_finetune(), "exit 2*has changed");
  expect_has(try_finetune("checkpoint.exclude_from_loading=data"), "exit 2*has changed");
  expect_has(try_finetune("training.steps=3"), "exit *checkpoint.exclude_from_loading=data");
  finish_finetune("training.steps=3 checkpoint.exclude_from_loading=data");
  EXPECT_EQ(trained_steps("run"), "1 2 3 ");
  write_tiny_llama("base", /*seed=*/2);
  expect_has(try_finetune("training.steps=4"), "exit 1*belongs to another model");
}

TEST_F(UsedFolder, ARollbackHappensOnceAndKeepsLaterCheckpoints) {
  finish_finetune("training.steps=4");
  finish_finetune("training.steps=3 checkpoint.load_step=2");
  EXPECT_EQ(trained_steps("run"), "1 2 3 ");
  EXPECT_TRUE(std::filesystem::exists("run/checkpoint/left-1/step-4"));
  EXPECT_TRUE(std::filesystem::exists("run/checkpoint/step-2"));
  expect_has(try_finetune("training.steps=3 checkpoint.load_step=2"), "exit 0: nothing to do");
}

TEST_F(UsedFolder, ARunWithoutCheckpointsIsSetAside) {
  finish_finetune();
  const std::string first = adapter_of("run");
  std::filesystem::remove_all("run/checkpoint");
  write_chats("chats.csv", "Q#,No");
  finish_finetune();
  EXPECT_TRUE(adapter_of("run/earlier-1") == first && adapter_of("run") != first);
}

TEST_F(UsedFolder, MissingOrOutdatedResultsAreWrittenWithoutTraining) {
  const std::string scored = "validation.enable=true validation.path=test.csv";
  write_chats("test.csv", "A#,Yes", 2);
  finish_finetune(scored);
  expect_has(try_finetune(scored), "exit 0: nothing to do");
  const std::string first = adapter_of("run");
  std::filesystem::remove_all("run/adapter");
  finish_finetune(scored);
  EXPECT_TRUE(adapter_of("run") == first);
  write_chats("test.csv", "B#,Yes", 3);
  finish_finetune(scored);
  EXPECT_EQ(scored_prompts("run"), R"("B0" "B1" "B2" )");
  expect_has(try_finetune(scored), "exit 0: nothing to do");
}

TEST_F(UsedFolder, WhatTheWeightsWereTrainedOnIsNeverHeldOut) {
  finish_finetune("validation.enable=true");
  const std::string unseen = scored_prompts("run");
  EXPECT_EQ(std::ranges::count(unseen, 'Q'), 4);
  for (const auto& [run, start] : {std::pair{"child", "model.path=run"},

                                   {"run", "training.steps=3 checkpoint.exclude_from_loading=data"}}) {
    expect_has(finish_finetune(fmt::format("validation.enable=true validation.share=0.5 job.dump_folder={} {}", run, start)),
               "WARN*trained on");
    EXPECT_EQ(scored_prompts(run), unseen) << start;
  }
}

// The step, the validation and the evaluation each compute the loss in their own way.
TEST_F(UsedFolder, TrainingValidationAndScoringAgreeOnTheLoss) {
  write_file("chats.csv", "prompt,response\nTea?,Yes\nWhen?,At ten\n");
  finish_finetune("validation.enable=true validation.path=chats.csv dataset.packing=none");
  const JsonFile results("run/eval/results.json");
  const auto scored_loss = [&results](int model) {
    return results.top()["models"].items().at(model)["metrics"]["loss"]["value"].number();
  };
  EXPECT_NEAR(scored_loss(0), std::stod(values_in("run/metrics.jsonl", "loss", "grad_norm")), 1e-4);
  EXPECT_NEAR(scored_loss(1), std::stod(values_in("run/metrics.jsonl", "validation_loss", "validation_loss")), 1e-4);
  EXPECT_LT(scored_loss(1), scored_loss(0));
}

TEST_F(UsedFolder, ATableRunTrainsOnEveryLabelAndPassesItsColumnsOn) {
  write_file("t.csv", "text,team\n" + numbered("a#,kind #\n", 6) + numbered("b#,post\n", 30));
  finish_finetune(
      "dataset.path=t.csv dataset.inputs=text dataset.outputs=team dataset.output_kinds=team=label "
      "validation.enable=true validation.share=0.5");
  expect_has(scored_prompts("run"), "b");
  expect_lacks(scored_prompts("run"), "a");
  write_file("u.csv", "text,team\n" + numbered("c#,law\n", 20));
  finish_finetune("dataset.path=u.csv model.path=run job.dump_folder=next");
  expect_has(read_file("next/table_schema.json"), R"("kind 0"*"kind 5"*"law"*"post")");
}

TEST_F(UsedFolder, ATableRunPredictsItsOutputsBesideTheUsersLabels) {
  write_file("t.csv", "a,b,team,n\n" + numbered("x#,y,post,3\n", 4));
  finish_finetune("dataset.path=t.csv dataset.inputs=a,b dataset.outputs=team,n");
  write_file("new.csv", "b,a,team\ny,x,law\ny,z,\n");
  PredictConfig config;
  config.model = "run";
  config.paths = {"new.csv"};
  config.output = "out.csv";
  const PromptRows rows(config);
  PredictionFile file(config, "", rows);
  const auto confidence = std::make_shared<Confidence>(
      Confidence{.response = 0.12345678, .fields = {{.name = "team", .value = 0.5}, {.name = "n", .value = 0.25}}});
  rows.for_each_batch(0, 2, [&](const std::vector<PromptRow>& batch) {
    file.append_scored(batch, {{.response = R"({"n": 4, "team": "post"})", .problem = "", .confidence = confidence},
                               {.response = "{", .problem = "", .is_cut_off = true}});
    return true;
  });
  file.finish();
  EXPECT_EQ(read_file("out.csv"),
            "b,a,team,predicted_team,predicted_n,confidence,confidence_kind,team_confidence,n_confidence,prediction_note\n"
            "y,x,law,post,4,0.1235,raw,0.5,0.25,\n"
            "y,z,,,,,,,,cut off\n");
  expect_has(messages_of([&] { Predictor(config, "", at::kCPU, rows).show_prompt(rows); }), R"(user\na: x\nb: y<|im_end|>)");
  config.inputs = {"team", "a"};
  expect_has(messages_of([&] { const PromptRows renamed(config); }), R"(exit 2*"a" would be read as "b")");
}

}  // namespace
}  // namespace rhea::test
