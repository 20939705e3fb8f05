// The table of families: a model keeps the family that it was opened as, and one without gets the first that fits.
#include "rhea/pretrained/family.h"
#include "../core/temporary_folder.h"
#include "rhea/core/error.h"
#include "rhea/pretrained/gguf/gguf_family.h"
#include "rhea/pretrained/hf/config_json.h"
#include "rhea/pretrained/hf/hf_folder.h"

#include <gtest/gtest.h>

#include <set>

namespace rhea {
namespace {

// Returns a model of 12 layers without a config.json. `keys` follow its model_type.
Pretrained model_of(std::string_view model_type, std::string_view keys = "") {
  const std::string name = "config.json";
  const std::string_view layers = model_type == "gpt2" ? "n_layer" : "num_hidden_layers";
  std::string text = fmt::format(R"({{"model_type": "{}", "{}": 12{}}})", model_type, layers, keys);
  JsonParser parser;
  return {.args = read_config(parser.parse(name, text)), .family = std::string(model_type)};
}

std::string exported_as(const Pretrained& source) {
  return fmt::format("{} {}", hf_family(source).model_type, gguf_family(source, source.args).gguf.architecture);
}

constexpr std::string_view kLongRope = R"(, "head_dim": 2, "original_max_position_embeddings": 64,
    "rope_scaling": {"type": "longrope", "short_factor": [1], "long_factor": [2]})";

TEST(Family, EachHasItsOwnModelType) {
  std::set<std::string_view> types;
  for (const Family& family : all_families()) {
    EXPECT_TRUE(types.insert(family.model_type).second) << family.model_type;
    EXPECT_EQ(find_family(family.model_type), &family);
  }
}

TEST(Family, TheStoredOneIsExportedThoughASimplerOneComputesTheSame) {
  EXPECT_EQ(exported_as(model_of("phi3")), "phi3 phi3");
  EXPECT_EQ(exported_as(model_of("mistral", R"(, "sliding_window": null)")), "mistral llama");
  EXPECT_EQ(exported_as(model_of("granite", R"(, "head_dim": 64, "attention_multiplier": 0.125)")), "granite granite");
}

TEST(Family, AFormatThatCannotHoldTheModelGetsAnotherFamily) {
  EXPECT_EQ(exported_as(model_of("llama", kLongRope)), "llama phi3");
  EXPECT_EQ(exported_as(model_of("smollm3", R"(, "no_rope_layer_interval": 0)")), "smollm3 llama");
  Pretrained changed = model_of("llama");
  std::get<DecoderArgs>(changed.args).qk_norm = QkNorm::kEachHead;
  EXPECT_EQ(exported_as(changed), "qwen3 qwen3");
  changed.args = Gpt2Args();
  EXPECT_EQ(exported_as(changed), "gpt2 gpt2");
}

TEST(Family, ArgumentsAloneGetTheFirstThatFits) {
  const std::vector<std::array<std::string_view, 3>> cases = {
      {"llama", "", "llama llama"},
      {"llama", kLongRope, "phi3 phi3"},
      {"mistral", "", "mistral llama"},
      {"phi3", "", "llama llama"},
      {"phi3", R"(, "partial_rotary_factor": 0.75)", "phi3 phi3"},
      {"qwen2", "", "qwen2 qwen2"},
      {"qwen3", "", "qwen3 qwen3"},
      {"gemma3_text", "", "gemma3_text gemma3"},
      {"olmo2", "", "olmo2 olmo2"},
      {"olmo3", "", "olmo3 olmo2"},
      {"smollm3", "", "smollm3 smollm3"},
      {"granite", "", "granite granite"},
      {"lfm2", R"(, "full_attn_idxs": [2])", "lfm2 lfm2"},
      {"qwen3_5_text", "", "qwen3_5_text qwen35"},
      {"gemma4_text", "", "gemma4_text gemma4"},
      {"mixtral", "", "mixtral llama"},
      {"qwen3_moe", R"(, "norm_topk_prob": true)", "qwen3_moe qwen3moe"},
      {"olmoe", "", "olmoe olmoe"},
      {"gpt2", "", "gpt2 gpt2"},
  };
  for (const auto& [model_type, keys, expected] : cases) {
    EXPECT_EQ(exported_as({.args = model_of(model_type, keys).args}), expected) << model_type << keys;
  }
}

TEST(Family, AnUnknownOneIsNamed) {
  const std::string message = testing::message_of<UsageError>([] { write_config(DecoderArgs(), "float32", {}, "lama"); });
  EXPECT_NE(message.find("there is no model family \"lama\""), std::string::npos) << message;
}

TEST(TensorNames, OwnNamesPrecedeTheCommonOnesInBothDirections) {
  const TensorNames names = gguf_decoder_names({{"ffn_norm", "post_attention_norm"}, {"rate.weight", "ssm_a"}});
  EXPECT_EQ(names.theirs("layers.12.ffn_norm.weight"), "blk.12.post_attention_norm.weight");
  EXPECT_EQ(names.ours("blk.12.post_attention_norm.weight"), "layers.12.ffn_norm.weight");
  EXPECT_EQ(names.theirs("layers.0.attention.wq.bias"), "blk.0.attn_q.bias");
  EXPECT_EQ(names.theirs("layers.0.rate.weight"), "blk.0.ssm_a");
  EXPECT_EQ(names.ours("blk.0.ssm_a"), "layers.0.rate.weight");
  EXPECT_EQ(names.ours("output_norm.weight"), "norm.weight");
  for (const char* unknown : {"", "blk.", "blk.x.attn_q.weight", "blk.-1.attn_q.weight", "blk.0.other.weight"}) {
    EXPECT_EQ(names.ours(unknown), "") << unknown;
  }
}

}  // namespace
}  // namespace rhea
