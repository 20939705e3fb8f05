#include "rhea/train/checkpointer.h"

#include "rhea/core/error.h"
#include "rhea/core/files.h"
#include "rhea/train/build.h"
#include "rhea/train/gradients.h"
#include "rhea/train/mixed_precision.h"
#include "rhea/train/run_folder.h"
#include "tests/unit/core/temporary_folder.h"

#include <gtest/gtest.h>

#include <cmath>
#include <thread>

namespace rhea {
namespace {

TEST(Checkpointer, ARetriedSaveRejectsDivergedWeights) {
  const testing::TemporaryFolder scratch;
  write_file(scratch / "text.txt", "the quick brown fox jumps over the lazy dog, and then the dog jumps over the fox");
  PretrainConfig config;
  config.job.dump_folder = scratch / "run";
  config.dataset.path = {scratch / "text.txt"};
  config.dataset.cache_folder = scratch / "cache";
  config.model.flavor = "debugmodel_tiny";
  config.tokenizer.vocab_size = 270;
  config.training.seq_len = 4;
  config.checkpoint.interval = 10;
  const World world({.device = "cpu"});
  RunFolder folder(config, world);
  const auto tokenizer = build_tokenizer(config);
  const auto loader = build_dataloader(config, build_dataset(config.dataset, *tokenizer), *tokenizer, BatchDimInfo{});
  const auto model = build_model(config, tokenizer->vocab_size());
  MixedPrecision precision("float32", *model, at::kCPU);
  model->materialize(at::kCPU, 1);
  const auto optimizer = build_optimizer(config.optimizer, trained_parameters(*model));
  Progress progress;
  const TrainingState state{*model, *optimizer, progress, *loader, precision};
  Checkpointer checkpointer(config, world, Layout(world.group()), folder, *tokenizer);
  checkpointer.load(state);
  checkpointer.set_retry_pause(std::chrono::milliseconds(0));

  std::filesystem::remove(scratch / "run/checkpoint");
  write_file(scratch / "run/checkpoint", "a file in the way makes the save fail");
  progress.step = 10;
  checkpointer.save_if_due(state);
  progress.step = 11;
  model->parameters().front().tensor.detach().fill_(NAN);
  const auto wait_for_retry = [&] {
    for (int i = 0; i < 1000; ++i) {
      checkpointer.save_if_due(state);
      std::this_thread::sleep_for(std::chrono::milliseconds(10));
    }
  };
  EXPECT_THROW(wait_for_retry(), Error);
}

}  // namespace
}  // namespace rhea
