// Deprecated calls that the frozen recipes do not make. Each keeps its meaning or reports its fix.
#include "rhea/train/losses.h"
#include "rhea/train/mixed_precision.h"
#include "tests/compat/e799f44/headers.h"
#include "tests/unit/core/temporary_folder.h"

#include <ATen/ops/full.h>
#include <gtest/gtest.h>

#include <cmath>

namespace rhea {
namespace {

std::unique_ptr<Model> model_with_gradients(double value) {
  auto model = std::make_unique<Llama>(LlamaArgs{.dim = 32, .layers = 1, .heads = 2, .kv_heads = 2, .vocab_size = 64});
  model->materialize(at::kCPU, /*seed=*/1);
  for (Parameter& parameter : model->parameters()) {
    parameter.tensor.mutable_grad() = at::full(parameter.tensor.sizes(), value, at::kFloat);
  }
  return model;
}

double norm_of(const Model& model, double p) {
  return gradient_norm(model, *single_rank_group(), p).item<double>();
}

TEST(Deprecated, ClipsByNormType) {
  const auto model = model_with_gradients(3);
  TrainingConfig config;
  config.norm_type = "inf";
  EXPECT_EQ(clip_gradients(*model, 1.0, norm_type(config)).item<double>(), 3);
  EXPECT_NEAR(norm_of(*model, INFINITY), 1, 1e-5);
  clip_gradients(*model, 1.0);
  EXPECT_NEAR(norm_of(*model, 2), 1, 1e-5);
  clip_(gradients_of(named_parameters(*model)), 0.5);
  EXPECT_NEAR(norm_of(*model, 2), 0.5, 1e-5);
}

TEST(Deprecated, ReportsALiteralNormType) {
  const auto model = model_with_gradients(3);
  EXPECT_THROW(clip_gradients(*model, 1.0, 2.0), UsageError);
  EXPECT_THROW(clip_gradients(*model, 1.0, INFINITY), UsageError);
  ::testing::internal::CaptureStderr();
  clip_(gradients_of(named_parameters(*model)), 1.0, 2.0);
  EXPECT_NE(::testing::internal::GetCapturedStderr().find("total_norm"), std::string::npos);
}

TEST(Deprecated, AcceptsANormThatEqualsANormType) {
  const auto model = model_with_gradients(2);
  clip_gradients(*model, 1.0, norm_of(*model, INFINITY));
  EXPECT_NEAR(norm_of(*model, INFINITY), 1, 1e-5);
  EXPECT_NO_THROW(clip_gradients(*model_with_gradients(INFINITY), 1.0, INFINITY));  // an fp16 overflow
}

TEST(Deprecated, GenerateStopsAtTheStopToken) {
  const auto model = model_with_gradients(0);
  const std::vector<std::int64_t> prompt = {1, 2};
  const std::vector<std::int64_t> tokens = generate(*model, prompt, {.max_new_tokens = 3});
  ASSERT_EQ(tokens.size(), 3U);
  EXPECT_TRUE(generate(*model, prompt, {.max_new_tokens = 3, .stop_token = tokens[0]}).empty());
  EXPECT_THROW(generate(*model, prompt, {SamplingOptions{}, 3}), UsageError);
  EXPECT_THROW(sample_token(std::vector<float>{1, 2}, {.temperature = -1}, 0), UsageError);
}

TEST(Deprecated, LlamaSizesMatchTheFlavors) {
  for (const std::string& flavor : llama_sizes()) {
    const Llama model(llama_size(flavor));
    EXPECT_TRUE(model.Decoder::args() == std::get<DecoderArgs>(model_args({.flavor = flavor}))) << flavor;
  }
  EXPECT_THROW(llama_size("9B"), UsageError);
  EXPECT_EQ(gpt2_size("350M").dim, 1024);
}

TEST(Deprecated, DocumentMaskIsNeverIgnored) {
  PretrainConfig config;
  config.dataset.path = {"texts"};
  config.model.document_mask = false;
  check(config);
  EXPECT_FALSE(config.dataset.document_mask);
  EXPECT_THROW(to_microbatch(Batch{}, at::kCPU, /*document_mask=*/true), UsageError);
}

TEST(Deprecated, ReadsACheckpoint) {
  const testing::TemporaryFolder folder;
  const at::Tensor weight = at::full({2, 3}, 1.5), moment = at::full({2, 3}, 2.5);
  write_checkpoint(folder.path(), 4, {.model = {{"w", weight}}, .optimizer = {{"m", moment}}, .config_toml = "[job]\n"});
  const Snapshot snapshot = read_checkpoint(folder.path() / "step-4");
  EXPECT_TRUE(snapshot.model.at("w").equal(weight));
  EXPECT_TRUE(snapshot.optimizer.at("m").equal(moment));
  EXPECT_EQ(snapshot.config_toml, "[job]\n");
  EXPECT_THROW(check_checkpoint(folder.path() / "step-5"), Error);
}

TEST(Deprecated, ManagerLoadsTheLatestReadableCheckpoint) {
  const testing::TemporaryFolder folder;
  CheckpointManager manager({.folder = folder.path(), .async = false});
  EXPECT_FALSE(manager.load_latest().has_value());
  manager.save(4, {.model = {{"w", at::full({2}, 1.5)}}, .config_toml = "[job]\n"});
  make_folder(folder.path() / "step-5");
  EXPECT_EQ(manager.latest_step().value_or(0), 4);
  EXPECT_EQ(manager.load_latest().value_or(LoadedSnapshot{}).step, 4);
  EXPECT_TRUE(manager.load(4).model.at("w").equal(at::full({2}, 1.5)));
  EXPECT_THROW(manager.load(3), Error);
}

TEST(Deprecated, WritesSafetensors) {
  const testing::TemporaryFolder folder;
  const auto path = folder.path() / "w.safetensors";
  std::vector<NamedTensor> tensors = {{"w", at::full({2}, 1.5)}};
  static_assert(std::same_as<decltype(write_safetensors(path, {})), FileRecord>);
  EXPECT_EQ(write_safetensors(path, std::span(tensors)).checksum, write_safetensors(path, tensors).xxh64);
  const WrittenFile written = write_safetensors(path, tensors, {{"note", "text"}});
  const SafetensorsFile file(path);
  EXPECT_EQ(file.checksum(), written.checksum);
  EXPECT_EQ(file.metadata().at("note"), "text");
  EXPECT_TRUE(file.load("w").equal(tensors[0].tensor));
  EXPECT_EQ(scalar_type_of("BF16"), at::kBFloat16);
  EXPECT_THROW(scalar_type_of("F3"), Error);
}

TEST(Deprecated, SetsKeysThroughTheTable) {
  std::int64_t width = 0;
  KeyTable keys;
  keys.section("mine", "help");
  keys.add("width", &width, "help");
  keys.set("mine", "width", std::int64_t{2}, "test");
  EXPECT_EQ(width, 2);
  keys.set_from_text("mine", "width", "3", "test");
  EXPECT_EQ(width, 3);
  EXPECT_EQ(keys.origin("mine.width"), "test");
}

TEST(Deprecated, BuildsGroupsFromTheWorld) {
  const World world(WorldOptions{.device = "cpu"});
  EXPECT_EQ(world.subgroup("own", {0})->size(), 1);
  EXPECT_EQ(Mesh(world, {{"tp", 1}}).group("tp").size(), 1);
  EXPECT_THROW(Mesh(world, {{"tp", 2}}), UsageError);
}

TEST(Deprecated, ClosedLoggerWritesNothing) {
  const testing::TemporaryFolder folder;
  LoggerOptions options;
  options.jsonl = folder.path() / "metrics.jsonl";
  Logger logger(options);
  logger.log(StepMetrics{});
  logger.close();
  const std::string before = read_file(options.jsonl);
  logger.log(StepMetrics{});
  EXPECT_EQ(read_file(options.jsonl), before);
}

TEST(Deprecated, UnscalesWithoutAProcessGroup) {
  const auto model = model_with_gradients(INFINITY);
  MixedPrecision precision("float16", *model, at::kCPU);
  precision.unscale(gradients_of(named_parameters(*model)));
  EXPECT_TRUE(precision.found_overflow());
  EXPECT_TRUE(name_of(Update::kSkippedOverflow).starts_with("skipped: fp16"));
}

TEST(Deprecated, TokenSpanHasASize) {
  const std::vector<std::byte> bytes(6);
  EXPECT_EQ(TokenSpan(bytes.data(), 3, 2).size(), 3);
}

TEST(Deprecated, ReportsSeveralArrowColumns) {
  const std::vector<std::string> columns = {"a", "b"};
  EXPECT_THROW(open_arrow_records(SourceFile{}, columns), UsageError);
}

TEST(Deprecated, CheckpointOptionsApply) {
  const testing::TemporaryFolder folder;
  const Snapshot snapshot{.model = {{"a", at::full({2}, 1.5)}, {"b", at::full({2}, 2.5)}}};
  CheckpointManager({.folder = folder.path(), .writes = false}).save(1, snapshot);
  EXPECT_FALSE(std::filesystem::exists(folder.path() / "step-1"));
  CheckpointManager({.folder = folder.path(), .shard_bytes = 8}).save(2, snapshot);
  EXPECT_TRUE(std::filesystem::exists(folder.path() / "step-2/model-00002-of-00002.safetensors"));
  write_checkpoint(folder.path(), 3, snapshot, 8);
  EXPECT_TRUE(std::filesystem::exists(folder.path() / "step-3/model-00002-of-00002.safetensors"));
}

TEST(Deprecated, CountsASplitAndRestoresASnapshot) {
  const testing::TemporaryFolder folder;
  const SourceOptions sources{.paths = {(folder.path() / "a.jsonl").string()}};
  write_file(sources.paths[0], "{\"text\": \"one two six\"}\n{\"text\": \"one two six\"}\n");
  const auto tokenizer = build_tokenizer(TokenizerOptions{"", 260}, sources, folder.path() / "cache", /*threads=*/1);
  const auto corpus = open_corpus(sources, *tokenizer, folder.path() / "cache");
  DataLoaderOptions options;
  options.side = DataSide::kHeldOut;
  options.held_out_share = 0.001;
  options.bos_id = 0;
  DataLoader loader(corpus, options);
  EXPECT_EQ(loader.num_documents(), 1);
  EXPECT_EQ(loader.num_tokens_per_epoch(), corpus->length(0) + 1);

  const auto model = model_with_gradients(0);
  const auto optimizer = build_optimizer(PretrainConfig{}, *model);
  MixedPrecision precision("float32", *model, at::kCPU);
  Progress progress;
  const TrainingState state{*model, *optimizer, progress, loader, precision};
  const Snapshot snapshot = gather(state);
  progress.step = 7;
  restore(state, snapshot, {}, "test");
  EXPECT_EQ(progress.step, 0);
}

TEST(GlobalLosses, AreTokenMeans) {
  const auto group = single_rank_group();
  const GlobalLosses losses =
      compute_global_losses({.loss_sum = at::full({}, 6.0), .valid_labels = 2, .global_valid_labels = 4}, *group);
  EXPECT_EQ(losses.mean, 1.5);
  EXPECT_EQ(losses.max, 3);
  EXPECT_TRUE(std::isnan(compute_global_losses({.loss_sum = at::full({}, 0.0)}, *group).mean));
}

}  // namespace
}  // namespace rhea
