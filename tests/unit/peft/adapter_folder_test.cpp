// Adapters as PEFT's folders have them, right and wrong ones. tests/parity/lora_test.py compares with PEFT itself.
#include "rhea/peft/adapter_folder.h"

#include "rhea/checkpoint/safetensors.h"
#include "rhea/core/error.h"
#include "rhea/core/files.h"
#include "rhea/models/build_model.h"
#include "rhea/peft/lora.h"
#include "tests/unit/core/temporary_folder.h"

#include <ATen/ops/equal.h>
#include <ATen/ops/ones.h>
#include <c10/core/GradMode.h>
#include <gtest/gtest.h>
#include <nlohmann/json.hpp>

namespace rhea {
namespace {

using nlohmann::json;
using testing::message_of;

constexpr const char* kWeights = "adapter_model.safetensors";

std::unique_ptr<Model> base_model() {
  auto model = build_model({.flavor = "debugmodel_2l", .vocab_size = 97, .max_seq_len = 8});
  model->materialize(at::kCPU, 3);
  return model;
}

// As a family that joins q, k and v.
ModulePart joined_names(const std::string& layer) {
  const bool is_joined = layer.ends_with("wq") || layer.ends_with("wk") || layer.ends_with("wv");
  return {.module = "model." + (is_joined ? layer.substr(0, layer.size() - 2) + "qkv" : layer)};
}

ModulePart plain_names(const std::string& layer) {
  return {.module = "model." + layer};
}

class AdapterFolder : public ::testing::Test {
 protected:
  void save(const LoraOptions& options, const ModuleNames& names) {
    add_lora(*model_, options, 5);
    const c10::NoGradGuard no_grad;
    for (const Linear& linear : model_->linears()) {
      if (linear.addition != nullptr) {
        linear.addition->up.normal_();
      }
    }
    save_adapter(path_, *model_, names, {.base_model = "org/base", .dropout = 0.1});
  }

  json config() const { return json::parse(read_file(path_ / "adapter_config.json")); }
  void change_config(const json& changes) const {
    json changed = config();
    changed.update(changes);
    write_file_atomically(path_ / "adapter_config.json", changed.dump());
  }

  std::string refusal(const std::string& flavor = "debugmodel_2l") const {
    const auto other = build_model({.flavor = flavor, .vocab_size = 97, .max_seq_len = 8});  // shapes will do
    return message_of<Error>([&] { load_adapter(*other, path_, plain_names, [](std::string_view) { return false; }); });
  }

  testing::TemporaryFolder folder_;
  std::filesystem::path path_ = folder_ / "adapter";
  std::unique_ptr<Model> model_ = base_model();
};

TEST_F(AdapterFolder, HoldsWhatWasTrained) {
  save({.rank = 4, .alpha = 6, .targets = {"wq", "layers.1.feed_forward.w2"}}, plain_names);
  EXPECT_EQ(config()["r"], 4);
  EXPECT_EQ(config()["lora_alpha"], 6);
  EXPECT_EQ(config()["target_modules"], json({"wq", "model.layers.1.feed_forward.w2"}));
  EXPECT_EQ(config()["base_model_name_or_path"], "org/base");
  EXPECT_EQ(config()["lora_dropout"], 0.1);

  const auto loaded = base_model();
  load_adapter(*loaded, path_, plain_names, [](std::string_view) { return false; });
  for (std::size_t i = 0; i < loaded->linears().size(); ++i) {
    const auto &found = loaded->linears()[i].addition, &expected = model_->linears()[i].addition;
    ASSERT_EQ(found == nullptr, expected == nullptr);
    if (found != nullptr) {
      EXPECT_TRUE(at::equal(found->down, expected->down));
      EXPECT_TRUE(at::equal(found->up, expected->up));
      EXPECT_EQ(found->scale, expected->scale);
    }
  }
}

TEST_F(AdapterFolder, JoinsLayersAndTakesThemApartAgain) {
  save({.rank = 4, .alpha = 8, .targets = {"wq", "wv", "w1"}}, joined_names);
  EXPECT_EQ(config()["r"], 4);
  EXPECT_EQ(config()["rank_pattern"], json({{"qkv", 8}}));  // two parts
  EXPECT_EQ(config()["alpha_pattern"], json({{"qkv", 16}}));
  const auto loaded = base_model();
  load_adapter(*loaded, path_, joined_names, [](std::string_view) { return false; });
  for (std::size_t i = 0; i < loaded->linears().size(); ++i) {
    const auto &found = loaded->linears()[i].addition, &expected = model_->linears()[i].addition;
    if (expected != nullptr) {
      EXPECT_TRUE(at::equal(found->down, expected->down));
      EXPECT_TRUE(at::equal(found->up, expected->up));
    } else if (found != nullptr) {
      EXPECT_EQ(found->up.abs().max().item<float>(), 0) << "wk had none";
    }
  }
}

TEST_F(AdapterFolder, IsReplacedByAnotherButNothingElseIs) {
  save({.rank = 4}, plain_names);
  save_adapter(path_, *model_, plain_names, {});
  EXPECT_EQ(config()["base_model_name_or_path"], "");
  write_file_atomically(folder_ / "texts/novel.txt", "years of work");
  EXPECT_NE(message_of<UsageError>([&] { save_adapter(folder_ / "texts", *model_, plain_names, {}); }).find("something else"),
            std::string::npos);
  EXPECT_EQ(read_file(folder_ / "texts/novel.txt"), "years of work");
}

TEST_F(AdapterFolder, NamesTheSettingThatIsNotSupported) {
  save({.rank = 4}, plain_names);
  const json good = config();
  const std::vector<std::pair<json, std::string>> wrong = {
      {{{"use_dora", true}}, "lora_magnitude_vector"},
      {{{"modules_to_save", {"lm_head"}}}, "modules_to_save"},
      {{{"bias", "all"}}, "bias"},
      {{{"init_lora_weights", "pissa"}}, "init_lora_weights"},
      {{{"peft_type", "IA3"}}, "IA3"},
      {{{"a_new_method", {{"strength", 1}}}}, "a_new_method"},
      {{{"alpha_pattern", {{"layers\\.[01", 3}}}}, "regular expression"},
  };
  for (const auto& [change, part] : wrong) {
    change_config(change);
    EXPECT_NE(refusal().find(part), std::string::npos) << refusal();
    write_file_atomically(path_ / "adapter_config.json", good.dump());
  }
  change_config({{"use_dora", false}, {"modules_to_save", nullptr}, {"a_new_method", json::object()}});
  EXPECT_EQ(refusal(), "");
}

TEST_F(AdapterFolder, RefusesWeightsThatDoNotFit) {
  save({.rank = 4}, plain_names);
  EXPECT_NE(refusal("debugmodel_gqa").find("adapter of another one"), std::string::npos) << refusal("debugmodel_gqa");
  const auto expect_refusal = [&](std::vector<NamedTensor> tensors, const std::string& part) {
    write_safetensors(path_ / kWeights, std::move(tensors));
    EXPECT_NE(refusal().find(part), std::string::npos) << refusal();
  };
  const std::string layer = "base_model.model.model.layers.0.attention.wq.";
  expect_refusal({{layer + "lora_A.weight", at::ones({4, 256})}}, "lora_B");
  expect_refusal({{layer + "lora_B.weight", at::ones({256, 4})}}, "1 of B");
  expect_refusal({{layer + "lora_A.weight", at::ones({0, 256})}, {layer + "lora_B.weight", at::ones({256, 0})}}, "[rank, 256]");
  expect_refusal({{layer + "lora_A.weight", at::ones({})}, {layer + "lora_B.weight", at::ones({1})}}, "[rank, 256]");
  expect_refusal({{"base_model.model.model.embed_tokens.weight", at::ones({97, 256})}}, "embed_tokens");
  write_file_atomically(path_ / kWeights, "cut");
  EXPECT_NE(refusal().find("safetensors"), std::string::npos);
}

}  // namespace
}  // namespace rhea
