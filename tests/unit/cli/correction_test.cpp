#include "cli/correction/correction.h"

#include "rhea/core/files.h"
#include "tests/unit/core/temporary_folder.h"

#include <gtest/gtest.h>

#include <filesystem>
#include <iterator>
#include <sstream>

namespace rhea::cli {
namespace {

// Runs in a folder with a model, a run, data and a config.
class Correction : public ::testing::Test {
 protected:
  void SetUp() override {
    std::filesystem::current_path(folder_.path());
    for (const char* name : {"base", "run", "folder"}) {
      make_folder(name);
    }
    for (const char* name : {"base/config.json", "folder/a.txt", "chats.jsonl", "valid.jsonl", "test.jsonl", "t.csv", "wiki.txt",
                             "m.gguf", "mine.cpp"}) {
      write_file_atomically(name, "");
    }
    write_file_atomically("mine.toml", "[model]\npath = \"base\"\n[dataset]\npath = \"chats.jsonl\"\n");
  }

  void TearDown() override { std::filesystem::current_path(start_); }

  static std::string answer(const std::string& line, std::string_view error = {}) {
    std::istringstream words(line);
    return correction_of(Arguments(std::istream_iterator<std::string>(words), {}), error);
  }

  static void expect(const std::string& typed, const std::string& meant) {
    EXPECT_EQ(answer(typed), "Try:\n  rhea " + meant + "\n") << typed;
  }

 private:
  std::filesystem::path start_ = std::filesystem::current_path();
  testing::TemporaryFolder folder_;
};

TEST_F(Correction, OfTheCommand) {
  expect("train model.path=base dataset.path=chats.jsonl", "finetune model.path=base dataset.path=chats.jsonl");
  expect("train --config llama3/small dataset.path=folder", "pretrain --config llama3/small dataset.path=folder");
  expect("train", "finetune MODEL DATA");
  expect("help train", "finetune --help");
  expect("fintune base chats.jsonl", "finetune base chats.jsonl");
  expect("base chats.jsonl --epochs 2", "finetune base chats.jsonl dataset.epochs=2");
  expect("pretrain base chats.jsonl", "finetune base chats.jsonl");
  expect("chat run t.csv", "predict run t.csv");
  expect("pretrain model.path=base dataset.path=chats.jsonl", "finetune model.path=base dataset.path=chats.jsonl");
  expect("finetune base chats.jsonl dpo.beta=0.1", "dpo base chats.jsonl dpo.beta=0.1");
  expect("finetune base chats.jsonl --dry-run", "validate finetune base chats.jsonl");
  expect("validate run finetune base chats.jsonl", "validate finetune base chats.jsonl");
  expect("validate base chats.jsonl", "validate finetune base chats.jsonl");
  expect("validate llama3/8B --wrld 8", "validate pretrain --world 8 --config llama3/8B");
  expect("inspect base chats.jsonl", "data inspect finetune base chats.jsonl");
  expect("--nproc 2 finetune base chats.jsonl", "finetune base chats.jsonl --nproc 2");
  expect("run llama3/small", "pretrain dataset.path=DATA --config llama3/small");
}

TEST_F(Correction, OfOperands) {
  expect("finetune chats.jsonl base", "finetune base chats.jsonl");
  expect("finetune chats.jsonl", "finetune MODEL chats.jsonl");
  expect("finetune base chats.jsonl valid.jsonl", "finetune base chats.jsonl validation.path=valid.jsonl");
  expect("finetune base chats.jsonl outputs/mine", "finetune base chats.jsonl job.dump_folder=outputs/mine");
  expect("finetune base org/name", "finetune base hf://datasets/org/name");
  expect("pretrain llama3/small folder", "pretrain dataset.path=folder --config llama3/small");
  expect("predict run t.csv out.csv", "predict run t.csv --output out.csv");
  expect("eval t.csv run", "eval run t.csv");
  expect("eval run mmlu", "eval run --config eval/mmlu");
  expect("generate base once upon a time", "generate base 'once upon a time'");
}

TEST_F(Correction, OfSettings) {
  expect("finetune --model base --dataset chats.jsonl --epochs 3 --lr 1e-4",
         "finetune base chats.jsonl dataset.epochs=3 optimizer.lr=1e-4");
  expect("pretrain --model 134M dataset.path=folder training.stepz = 5 job.device=gpu",
         "pretrain model.flavor=134M dataset.path=folder training.steps=5 job.device=cuda");
  expect("finetune base chats.jsonl data.shuffle=no --learning-rat=1e-4 training.steps 5",
         "finetune base chats.jsonl dataset.shuffle=false optimizer.lr=1e-4 training.steps=5");
  expect("eval --model run --tasks arc_easy --limit 10", "eval run --config eval/arc_easy eval.max_examples=10");
  expect("predict run --input t.csv -o out.csv", "predict run t.csv --output out.csv");
  expect("finetune base t.csv --input-column text --target team --no-shuffle",
         "finetune base t.csv dataset.inputs=text dataset.outputs=team dataset.shuffle=false");
  expect("export run --format gguf", "export run run.gguf");
  expect("report run -o r.html", "report run --output r.html");
}

TEST_F(Correction, OfTrl) {
  expect("sft --model_name_or_path Qwen/Qwen3-0.6B --dataset_name trl-lib/Capybara --use_peft --lora_r 32",
         "finetune Qwen/Qwen3-0.6B hf://datasets/trl-lib/Capybara adapter.kind=lora adapter.rank=32");
  expect("sft base chats.jsonl --lora_target_modules q_proj v_proj --load_in_4bit --optim adamw_torch",
         "finetune base chats.jsonl adapter.targets=q_proj,v_proj model.quantize=q4_0 optimizer.name=AdamW");
  expect("dpo base chats.jsonl --beta 0.2 --loss_type ipo --bf16 True",
         "dpo base chats.jsonl dpo.beta=0.2 dpo.loss=ipo training.mixed_precision_param=bfloat16");
  expect("grpo base chats.jsonl --num_generations 4", "grpo base chats.jsonl grpo.group_size=4");
  expect("chat --model_name_or_path base", "chat base");
  expect("env", "doctor");
}

TEST_F(Correction, OfTorchtuneAndAxolotl) {
  expect("run lora_finetune_single_device --config llama3_2/1B_lora_single_device dataset.data_files=chats.jsonl epochs=1",
         "finetune dataset.path=chats.jsonl --config finetune/llama3.2_1b_lora dataset.epochs=1");
  expect("run --nproc_per_node 2 full_finetune_distributed --config llama3_1/8B_full",
         "finetune dataset.path=DATA --nproc 2 --config finetune/llama3.1_8b_full adapter.kind=none");
  expect("finetune base chats.jsonl model.lora_rank=16", "finetune base chats.jsonl adapter.rank=16");
  expect("train mine.toml", "finetune --config mine.toml");
  expect("preprocess mine.toml", "data inspect finetune --config mine.toml");
  expect("merge-lora run", "export run run-exported/");
  expect("inference run", "chat run");
  expect("inference run t.csv", "predict run t.csv");
}

TEST_F(Correction, OfMlx) {
  expect("lora --model base --data folder --iters 600 --fine-tune-type full --adapter-path out",
         "finetune base folder training.steps=600 adapter.kind=none job.dump_folder=out");
  expect("mlx_lm.generate --adapter-path run --model base --prompt Hi --max-tokens 50 --temp 0.7",
         "generate run Hi generate.max_new_tokens=50 generate.temperature=0.7");
  expect("fuse --model base --adapter-path run --save-path fused", "export run fused");
  expect("server --model base --port 8080", "serve base serve.port=8080");
}

TEST_F(Correction, OfOllamaAndLlamaCpp) {
  expect("run llama3.2:1b", "chat llama3.2:1b");
  expect("pull org/model", "chat org/model");
  expect("list", "ls");
  expect("create mine -f Modelfile", "export --help");
  expect("llama-server -m m.gguf -c 4096 --port 8080", "serve m.gguf serve.context=4096 serve.port=8080");
  expect("quantize m.gguf small.gguf q4_k_m", "export m.gguf small.gguf --type Q4_K_M");
  expect("convert run --outfile mine.gguf --outtype q8_0", "export run mine.gguf --type Q8_0");
  expect("perplexity -m m.gguf -f wiki.txt", "eval m.gguf wiki.txt");
}

TEST_F(Correction, NamesWhatItLeavesOut) {
  EXPECT_EQ(answer("finetune --push_to_hub base chats.jsonl --warmup_ratio 0.1 --bf16 False"),
            "Try:\n  rhea finetune base chats.jsonl\nLeft out, for lack of a direct counterpart: --push_to_hub, "
            "--warmup_ratio 0.1 (see lr_scheduler.warmup_steps), --bf16 False\n");
}

TEST_F(Correction, KeepsTheMethodThatACommandNames) {
  expect("qlora base chats.jsonl", "finetune base chats.jsonl model.quantize=q4_0");
  expect("qlora base chats.jsonl model.quantize=q8_0", "finetune base chats.jsonl model.quantize=q8_0");
  expect("orpo base chats.jsonl", "dpo base chats.jsonl dpo.loss=orpo");
  expect("run full_finetune_single_device --model base --dataset chats.jsonl", "finetune base chats.jsonl adapter.kind=none");
  expect("quantize run", "export run run.gguf --type Q8_0");
  expect("quantize run q4_0", "export run run.gguf --type Q4_0");
  expect("export run --format gguf -o mine", "export run mine.gguf");
  expect("export run --gguf mine.gguf", "export run mine.gguf");
  expect("export run --gguf mine", "export run mine.gguf");
  expect("export run -o q1_results", "export run q1_results");
  for (const char* line : {"quantize run int4", "quantize run model-Q4_K_M.gguf", "quantize run -q 4"}) {
    expect(line, "export --help");
  }
}

TEST_F(Correction, LeavesOutWhatMayMeanAnotherSetting) {
  for (const std::string option : {"--max_samples 10", "--limit 10", "--max-tokens 512"}) {
    const std::string expected = "Try:\n  rhea finetune base chats.jsonl\nLeft out, for lack of a direct counterpart: " + option;
    EXPECT_EQ(answer("finetune base chats.jsonl " + option).substr(0, expected.size()), expected);
  }
  expect("finetune base chats.jsonl --eval_steps 5", "finetune base chats.jsonl validation.freq=5");
}

TEST_F(Correction, TakesOnlyDataForData) {
  expect("finetune base t.csv --input text --output team", "finetune base t.csv dataset.inputs=text dataset.outputs=team");
  expect("distill base run chats.jsonl", "distill base chats.jsonl distill.teacher=run");
  expect("merge base run -o merged", "export --help");
  expect("finetune --model base --data t.csv --input a --input b --target c --target d --output out",
         "finetune base t.csv dataset.inputs=a,b dataset.outputs=c,d job.dump_folder=out");
  EXPECT_EQ(answer("eval run --test t.csv").find("task.text"), std::string::npos);
  for (const char* line : {"chat base run", "predict run t.csv wiki.txt", "finetune base chats.jsonl t.csv",
                           "finetune base t.csv team", "distill base chats.jsonl ./run", "finetune base chats.jsonl no.csv",
                           "finetune base chats.jsonl valid.jsonl test.jsonl"}) {
    EXPECT_EQ(answer(line), "") << line;
  }
  EXPECT_TRUE(answer("classify base t.csv --label team").starts_with("Try:\n  rhea classifier base t.csv"));
}

TEST_F(Correction, NamesWhatIsStillWrong) {
  EXPECT_NE(answer("distill --model base --data chats.jsonl").find("first: distill.teacher is not set"), std::string::npos);
}

TEST_F(Correction, QuotesForTheShell) {
  EXPECT_EQ(correction_of({"run", "base", "What's $2 = x?"}, ""), "Try:\n  echo 'What'\\''s $2 = x?' | rhea chat base\n");
}

TEST_F(Correction, IsSilentWithoutARepair) {
  for (const char* line :
       {"elephant", "chat nomodel", "distill base chats.jsonl", "finetune base chats.jsonl optimizer.lr=-1",
        "run pretrain --nproc 0", "run --nproc 0 pretrain", "validate llama3/8B --world 0", "run mine.cpp --lr 1",
        "run --config mine.toml training.steps=many", "resume nothing --lr 1", "data inspect", ""}) {
    EXPECT_EQ(answer(line), "") << line;
  }
}

}  // namespace
}  // namespace rhea::cli
