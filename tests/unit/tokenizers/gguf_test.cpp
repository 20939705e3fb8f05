// Tokenizers in GGUF files: what is refused, and that a tokenizer.json comes back as it was. That the ids are those of llama.cpp
// is tested in tests/parity/gguf_test.py.
#include "rhea/core/files.h"
#include "rhea/core/gguf_writer.h"
#include "rhea/tokenizers/gguf/add_tokenizer.h"
#include "rhea/tokenizers/gguf/gguf_tokenizer.h"
#include "rhea/tokenizers/tokenizer.h"
#include "tests/unit/core/temporary_folder.h"

#include <gtest/gtest.h>

namespace rhea {
namespace {

using testing::message_of;
using testing::TemporaryFolder;
using Strings = std::vector<std::string_view>;
using Ids = std::vector<std::int32_t>;

class GgufTokenizer : public ::testing::Test {
 protected:
  // A small byte-level vocabulary, with some keys changed or added.
  std::filesystem::path write(std::string_view pre, const Strings& tokens, const Ids& types, const Strings& merges) {
    GgufWriter writer;
    writer.add("general.architecture", "llama");
    writer.add("tokenizer.ggml.model", "gpt2");
    writer.add("tokenizer.ggml.pre", pre);
    writer.add("tokenizer.ggml.tokens", tokens);
    writer.add("tokenizer.ggml.token_type", types);
    writer.add("tokenizer.ggml.merges", merges);
    writer.add("tokenizer.ggml.eos_token_id", 3U);
    writer.write(folder_ / "model.gguf", [](std::size_t) { return std::string(); });
    return folder_ / "model.gguf";
  }
  std::string refusal(std::string_view pre, const Strings& tokens, const Ids& types, const Strings& merges) {
    const auto path = write(pre, tokens, types, merges);
    const std::string message = message_of<Error>([&] { load_tokenizer(path); });
    EXPECT_TRUE(message.starts_with(path.string() + ": ")) << message;
    return message.substr(std::min(message.size(), path.string().size() + 2));
  }
  TemporaryFolder folder_;
};

TEST_F(GgufTokenizer, HasTheIdsOfItsVocabulary) {
  const auto path = write("gpt-2", {"a", "b", "ab", "<|im_end|>", "[PAD4]"}, {1, 1, 1, 3, 5}, {"a b"});
  const auto tokenizer = load_tokenizer(path);
  EXPECT_EQ(tokenizer->encode("abba<|im_end|>"), (Ids{2, 1, 0, 3}));
  EXPECT_EQ(tokenizer->eos_id(), 3);
  EXPECT_FALSE(tokenizer->bos_id());
  EXPECT_EQ(tokenizer->vocab_size(), 4);  // the last id was only left free
  EXPECT_EQ(end_tokens_of(GgufFile(path)), Ids{3});
}

TEST_F(GgufTokenizer, GptOssGoesOnAfterTheTokenThatEndsPhisTurns) {
  const auto ends = [this](std::string_view token) {
    return end_tokens_of(GgufFile(write("gpt-4o", {"a", "<|end|>", token, "<|return|>"}, {1, 3, 3, 3}, {})));
  };
  EXPECT_EQ(ends("<|call|>"), (Ids{2, 3}));
  EXPECT_EQ(ends("<|user|>"), (Ids{1, 3}));
}

TEST_F(GgufTokenizer, RefusesWhatItDoesNotUnderstand) {
  EXPECT_TRUE(refusal("chameleon", {"a", "b", "c", "d"}, {1, 1, 1, 1}, {})
                  .starts_with("tokenizer.ggml.pre: the splitter \"chameleon\" is not supported"));
  EXPECT_EQ(refusal("gpt-2", {"a", "b", "c", "d"}, {1, 1}, {}), "tokenizer.ggml.token_type: 2 types for 4 tokens");
  EXPECT_EQ(refusal("gpt-2", {"a", "b", "c", "d"}, {1, 1, 1, 9}, {}), "tokenizer.ggml.token_type: there is no type 9");
  EXPECT_EQ(refusal("gpt-2", {"a", "b"}, {1, 1}, {}), "tokenizer.ggml.eos_token_id: 3 is not from 0 to 1");
  EXPECT_TRUE(refusal("gpt-2", {"a", "\xff", "c", "d"}, {1, 1, 1, 1}, {}).starts_with("tokenizer.ggml.tokens: token 1"));
  EXPECT_TRUE(refusal("gpt-2", {"a", "b", "c", "d"}, {1, 1, 1, 1}, {"a b"}).find("\"ab\" is not in vocab") != std::string::npos);
}

TEST_F(GgufTokenizer, WritesATokenizerJsonAndReadsItBack) {
  const std::string json = tokenizer_json_of(GgufFile(write("smollm", {"a", "b", "ab", "<|im_end|>"}, {1, 1, 1, 3}, {"a b"})));
  write_file_atomically(folder_ / "tokenizer.json", json);
  GgufWriter writer;
  add_tokenizer(writer, folder_ / "tokenizer.json", 6, Ids{3}, false, "a model like phi3");
  writer.write(folder_ / "again.gguf", [](std::size_t) { return std::string(); });
  const GgufFile again(folder_ / "again.gguf");
  EXPECT_EQ(again["general.name"].string(), "model");  // llama.cpp would look for Phi-3's special tokens
  EXPECT_EQ(again["tokenizer.ggml.pre"].string(), "smollm");
  EXPECT_EQ(again["tokenizer.ggml.tokens"].strings(), (Strings{"a", "b", "ab", "<|im_end|>", "[PAD4]", "[PAD5]"}));
  EXPECT_EQ(tokenizer_json_of(again), json);
  EXPECT_EQ(end_tokens_of(again), Ids{3});
}

}  // namespace
}  // namespace rhea
