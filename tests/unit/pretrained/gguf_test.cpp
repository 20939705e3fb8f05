// What open_gguf() refuses. That models come out right is tested in tests/parity/gguf_model_test.py.
#include "rhea/core/error.h"
#include "rhea/core/gguf_writer.h"
#include "rhea/pretrained/gguf/gguf_model.h"
#include "tests/unit/core/temporary_folder.h"

#include <gtest/gtest.h>

#include <functional>

namespace rhea {
namespace {

using testing::message_of;
using testing::TemporaryFolder;

class GgufModel : public ::testing::Test {
 protected:
  // What is said about a small model whose metadata `change` completes.
  std::string refusal(const std::function<void(GgufWriter&)>& change, std::string_view architecture = "llama") {
    GgufWriter writer;
    writer.add("general.architecture", architecture);
    const std::string prefix = std::string(architecture) + ".";
    for (const char* name : {"embedding_length", "feed_forward_length", "context_length"}) {
      writer.add(prefix + name, 32U);
    }
    writer.add(prefix + "attention.layer_norm_rms_epsilon", 1e-5);
    change(writer);
    writer.add_tensor("token_embd.weight", {4, 32}, GgmlType::kF32);
    const auto path = folder_ / "model.gguf";
    writer.write(path, [](std::size_t) { return std::string(4 * 32 * 4, '\0'); });
    const std::string message = message_of<Error>([&] { open_gguf(path); });
    EXPECT_TRUE(message.starts_with(path.string() + ": ")) << message;
    return message.substr(std::min(message.size(), path.string().size() + 2));
  }
  TemporaryFolder folder_;
};

void add_sizes(GgufWriter& writer) {
  writer.add("llama.block_count", 1U);
  writer.add("llama.attention.head_count", 2U);
}

TEST_F(GgufModel, RefusesWhatItDoesNotUnderstand) {
  const auto with = [&](const std::string& key, auto value) {
    return refusal([&](GgufWriter& writer) {
      add_sizes(writer);
      writer.add(key, value);
    });
  };
  EXPECT_TRUE(refusal([](GgufWriter&) {}, "mamba").starts_with("general.architecture: models of the architecture \"mamba\""));
  EXPECT_EQ(with("llama.expert_count", 8U), "llama.expert_count: 8 is not supported, only 0 is");
  EXPECT_TRUE(with("llama.new_idea", 1U).starts_with("Rhea does not know the setting llama.new_idea,"));
  EXPECT_EQ(with("llama.rope.scaling.type", "magic"), "llama.rope.scaling.type: positions scaled by \"magic\" are not supported");
  EXPECT_EQ(with("llama.rope.dimension_count", 64U),
            "llama.rope.dimension_count: cannot apply RoPE to 64 of the 16 dimensions of a head");
  EXPECT_TRUE(with("split.count", 3U).starts_with("split.count: this is one of 3 parts"));
  EXPECT_EQ(with("general.type", "adapter"), "general.type: expected a model, found \"adapter\"");
}

TEST_F(GgufModel, DoesNotBelieveSizes) {
  const auto with_counts = [&](std::uint32_t layers, std::uint32_t heads) {
    return refusal([&](GgufWriter& writer) {
      writer.add("llama.block_count", layers);
      writer.add("llama.attention.head_count", heads);
    });
  };
  EXPECT_EQ(with_counts(1'000'000, 2), "llama.block_count: 1000000 layers, but the file does not have enough tensors for them");
  EXPECT_EQ(with_counts(1, 4'000'000'000), "llama.attention.head_count: 4000000000 is not from 1 to 67108864");
  EXPECT_EQ(with_counts(1, 0), "llama.attention.head_count: 0 is not from 1 to 67108864");
  EXPECT_EQ(refusal([](GgufWriter&) {}), "the key llama.block_count is missing");
}

}  // namespace
}  // namespace rhea
