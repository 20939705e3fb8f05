// Models as folders: weights are the mapped file itself, and everything that does not fit is told at once.
#include "../core/temporary_folder.h"
#include "rhea/checkpoint/safetensors.h"
#include "rhea/checkpoint/store.h"
#include "rhea/core/error.h"
#include "rhea/core/files.h"
#include "rhea/pretrained/hf/tensor_names.h"
#include "rhea/pretrained/pretrained.h"

#include <ATen/TensorOperators.h>
#include <ATen/ops/arange.h>
#include <ATen/ops/equal.h>
#include <ATen/ops/ones.h>
#include <c10/core/GradMode.h>
#include <gtest/gtest.h>

#include <unistd.h>

namespace rhea {
namespace {

namespace fs = std::filesystem;

class PretrainedFolder : public ::testing::Test {
 protected:
  // A small model of Rhea's own, which pairs neighbours in rotary positions.
  void SetUp() override {
    source_.args = model_args({.flavor = "debugmodel_gqa", .vocab_size = 97, .max_seq_len = 64});
    source_.end_tokens = {5, 7};
    source_.generation.top_p = 0.9;
    model_ = build_model(source_);
    model_->materialize(at::kCPU, 7);
  }
  fs::path saved(at::ScalarType dtype = at::kFloat) {
    save_pretrained(folder_ / "model", *model_, source_, dtype);
    return folder_ / "model";
  }
  at::Tensor logits(Model& model) const { return model.logits(model.hidden_states({tokens_, {}})); }

  const c10::NoGradGuard no_grad_;
  const testing::TemporaryFolder folder_;
  const at::Tensor tokens_ = at::arange(40, at::kLong).reshape({1, 40});
  Pretrained source_;
  std::unique_ptr<Model> model_;
};

std::unique_ptr<Model> loaded(const Pretrained& source) {
  auto model = build_model(source);
  load_weights(*model, source, at::kCPU);
  return model;
}

TEST_F(PretrainedFolder, ComputesTheSameAfterwards) {
  const Pretrained again = open_pretrained(saved().string());
  EXPECT_EQ(again.end_tokens, source_.end_tokens);
  EXPECT_EQ(again.generation.top_p, 0.9);
  const at::Tensor before = logits(*model_);
  EXPECT_LE((logits(*loaded(again)) - before).abs().max().item<double>(), 1e-5 * before.abs().max().item<double>());
}

TEST_F(PretrainedFolder, FrozenMatricesAreTheFileItself) {
  const auto model = loaded(open_pretrained(saved(at::kBFloat16).string()));
  for (const Parameter& parameter : model->parameters()) {
    const bool is_matrix = parameter.shape.size() == 2;
    EXPECT_EQ(parameter.tensor.scalar_type(), is_matrix ? at::kBFloat16 : at::kFloat) << parameter.name;
    EXPECT_FALSE(parameter.is_trained());
    EXPECT_EQ(parameter.tensor.storage().allocator() == nullptr, is_matrix) << parameter.name;  // not allocated: mapped
  }
  train_weights(*model);
  for (Parameter& parameter : model->parameters()) {
    EXPECT_TRUE(parameter.is_trained());
    parameter.tensor.mul_(2);  // the file cannot be written to
  }
}

TEST_F(PretrainedFolder, TellsAllThatDoesNotFitAtOnce) {
  const fs::path file = saved() / "model.safetensors";
  std::vector<NamedTensor> tensors;
  {
    const SafetensorsFile stored(file);
    for (const auto& [name, entry] : stored.entries()) {
      if (name != "model.layers.0.mlp.up_proj.weight" && name != "model.norm.weight") {
        tensors.push_back({name, stored.load(name)});
      }
    }
  }
  tensors.push_back({"model.norm.weight", at::ones({3})});
  tensors.push_back({"model.layers.0.mlp.router.weight", at::ones({3})});
  write_safetensors(file, tensors);
  const std::string message = testing::message_of<Error>([&] { loaded(open_pretrained(file.parent_path().string())); });
  EXPECT_NE(
      message.find("1 missing: model.layers.0.mlp.up_proj.weight; 1 unexpected: model.layers.0.mlp.router.weight; 1 of another "
                   "shape: model.norm.weight [3] instead of [256]"),
      std::string::npos)
      << message;
}

TEST_F(PretrainedFolder, RefusesFoldersThatAreNone) {
  const auto refusal = [](const fs::path& path) { return testing::message_of<Error>([&] { open_pretrained(path.string()); }); };
  EXPECT_NE(refusal(folder_.path()).find("no model there"), std::string::npos);
  const fs::path model = saved();
  fs::resize_file(model / "model.safetensors", 100000);
  EXPECT_NE(refusal(model).find("cut short"), std::string::npos) << refusal(model);
  fs::remove(model / "model.safetensors");
  EXPECT_NE(refusal(model).find("no model.safetensors"), std::string::npos);
  write_file_atomically(model / "model.safetensors.index.json", R"({"weight_map": {"a": "../secret"}})");
  EXPECT_NE(refusal(model).find("expected the name of a file in this folder"), std::string::npos);
}

TEST_F(PretrainedFolder, ARunIsItsNewestCheckpoint) {
  Snapshot snapshot;
  for (const Parameter& parameter : model_->parameters()) {
    snapshot.model[parameter.name] = parameter.tensor.detach();
  }
  snapshot.config_toml = "[model]\nflavor = \"debugmodel_gqa\"\nvocab_size = 97\n[training]\nseq_len = 64\n";
  snapshot.files["tokenizer.json"] =
      R"({"added_tokens": [{"id": 1, "content": "</s>", "special": true}],
          "model": {"type": "BPE", "vocab": {"a": 0, "</s>": 1}, "merges": []}})";
  write_file_atomically(folder_ / "config.toml", snapshot.config_toml);
  write_checkpoint(folder_ / "checkpoint", 3, snapshot);
  const Pretrained source = open_pretrained(folder_.path().string());
  EXPECT_EQ(source.args, source_.args);
  EXPECT_EQ(source.end_tokens, std::vector<std::int32_t>{1});
  EXPECT_TRUE(at::equal(logits(*loaded(source)), logits(*model_)));
}

TEST_F(PretrainedFolder, OneFileCountsMoreThanAnIndexLeftBehind) {
  const fs::path model = saved();
  write_file_atomically(model / "model.safetensors.index.json", R"({"weight_map": {"model.norm.weight": "gone.safetensors"}})");
  EXPECT_TRUE(at::equal(logits(*loaded(open_pretrained(model.string()))), logits(*loaded(open_pretrained(saved().string())))));
}

TEST_F(PretrainedFolder, ATiedTableMayHaveTheHeadsName) {
  source_.args = model_args({.flavor = "debugmodel_gqa", .vocab_size = 97, .max_seq_len = 64, .tied = true});
  model_ = build_model(source_);
  model_->materialize(at::kCPU, 7);
  const fs::path file = saved() / "model.safetensors";
  std::vector<NamedTensor> tensors;
  {
    const SafetensorsFile stored(file);
    for (const auto& [name, entry] : stored.entries()) {
      tensors.push_back({name == "model.embed_tokens.weight" ? "lm_head.weight" : name, stored.load(name)});
    }
  }
  write_safetensors(file, tensors);
  const at::Tensor before = logits(*model_);
  const at::Tensor after = logits(*loaded(open_pretrained(file.parent_path().string())));
  EXPECT_LE((after - before).abs().max().item<double>(), 1e-5 * before.abs().max().item<double>());
}

TEST_F(PretrainedFolder, KeepsWhatElseTheAuthorsRecommend) {
  const fs::path published = folder_ / "published.json";
  write_file_atomically(published, R"({"min_p": 0.1, "repetition_penalty": 1.1, "eos_token_id": 3})");
  source_.generation_config = published;
  const std::string written = read_file(saved() / "generation_config.json");
  EXPECT_NE(written.find("\"min_p\": 0.1"), std::string::npos) << written;
  const Pretrained again = open_pretrained((folder_ / "model").string());
  EXPECT_EQ(again.generation.repetition_penalty, 1.1);
  EXPECT_EQ(again.end_tokens, source_.end_tokens);
  source_.end_tokens.clear();
  EXPECT_EQ(read_file(saved() / "generation_config.json").find("eos_token_id"), std::string::npos) << "transformers fails on []";
}

TEST_F(PretrainedFolder, AnAdapterNeedsABaseOfItsOwn) {
  make_folder(folder_ / "adapter");
  const auto refusal = [&](std::string_view base) {
    write_file_atomically(folder_ / "adapter/adapter_config.json", fmt::format(R"({{"base_model_name_or_path": {}}})", base));
    return testing::message_of<Error>([&] { open_pretrained((folder_ / "adapter").string()); });
  };
  EXPECT_NE(refusal("null").find("does not say what its base is"), std::string::npos);
  EXPECT_NE(refusal(R"("")").find("does not say what its base is"), std::string::npos);
  EXPECT_NE(refusal(R"("../adapter")").find("is an adapter itself"), std::string::npos);
}

TEST_F(PretrainedFolder, AnAdapterBringsItsBase) {
  saved();
  make_folder(folder_ / "adapter");
  write_file_atomically(folder_ / "adapter/adapter_config.json", R"({"base_model_name_or_path": "../model"})");
  const Pretrained source = open_pretrained((folder_ / "adapter").string());
  EXPECT_EQ(source.adapter, folder_ / "adapter");
  EXPECT_EQ(source.weights->names().size(), model_->parameters().size());
}

TEST_F(PretrainedFolder, SavingReplacesModelsOnly) {
  const fs::path model = saved();
  saved();
  write_file_atomically(model / "notes.txt", "mine");
  EXPECT_THROW(saved(), UsageError);
  EXPECT_EQ(read_file(model / "notes.txt"), "mine");
}

TEST(RopeLayout, ChangesThereAndBack) {
  const at::Tensor rows = at::arange(16, at::kFloat);
  const at::Tensor halves = change_rope_layout(rows, 8, 6, ops::RopeLayout::kHalves);
  EXPECT_EQ(std::vector<float>(halves.const_data_ptr<float>(), halves.const_data_ptr<float>() + 8),
            (std::vector<float>{0, 2, 4, 1, 3, 5, 6, 7}));
  EXPECT_TRUE(at::equal(change_rope_layout(halves, 8, 6, ops::RopeLayout::kNeighbours), rows));
}

}  // namespace
}  // namespace rhea
