#include "rhea/core/gguf.h"

#include "rhea/core/files.h"
#include "rhea/core/gguf_writer.h"
#include "tests/unit/core/temporary_folder.h"

#include <gtest/gtest.h>

#include <cstring>
#include <limits>

namespace rhea {
namespace {

using testing::message_of;
using testing::TemporaryFolder;
using Type = GgufValueType;

// A GGUF file, piece by piece.
class Bytes {
 public:
  template <class T>
  Bytes& number(T value) {
    text_.append(reinterpret_cast<const char*>(&value), sizeof value);
    return *this;
  }
  Bytes& string(std::string_view text) {
    number<std::uint64_t>(text.size());
    text_ += text;
    return *this;
  }
  Bytes& header(std::uint64_t tensors, std::uint64_t keys, std::uint32_t version = 3) {
    text_ += "GGUF";
    return number(version).number(tensors).number(keys);
  }
  Bytes& key(std::string_view name, Type type) { return string(name).number(type); }
  Bytes& array(std::string_view name, Type type, std::uint64_t count) {
    return key(name, Type::kArray).number(type).number(count);
  }
  Bytes& tensor(std::string_view name, std::vector<std::int64_t> sizes, GgmlType type, std::uint64_t offset = 0) {
    string(name).number(static_cast<std::uint32_t>(sizes.size()));
    for (const std::int64_t size : sizes) {
      number(size);
    }
    return number(type).number(offset);
  }
  Bytes& data(std::size_t count) {
    text_.resize((text_.size() + 31) / 32 * 32);
    text_.resize(text_.size() + count, '\x11');
    return *this;
  }
  const std::string& text() const { return text_; }

 private:
  std::string text_;
};

class Gguf : public ::testing::Test {
 protected:
  std::filesystem::path write(const Bytes& bytes) {
    write_file_atomically(folder_ / "x.gguf", bytes.text());
    return folder_ / "x.gguf";
  }
  std::string refusal(const Bytes& bytes) {
    const std::filesystem::path path = write(bytes);
    return message_of<Error>([&] { const GgufFile file(path); });
  }
  TemporaryFolder folder_;
};

Bytes small_model() {
  Bytes bytes;
  bytes.header(2, 5).key("general.architecture", Type::kString).string("llama");
  bytes.key("blocks", Type::kU32).number<std::uint32_t>(4'000'000'000);
  bytes.key("base", Type::kF32).number(0.5F);
  bytes.array("tokens", Type::kString, 3).string("a").string("").string("\n\n");
  bytes.array("types", Type::kI32, 2).number<std::int32_t>(-1).number<std::int32_t>(7);
  bytes.tensor("norm", {4}, GgmlType::kF32, 64).tensor("matrix", {32, 3}, GgmlType::kQ4_0);
  return bytes.data(64 + 16);
}

TEST_F(Gguf, ReadsMetadataAndTensors) {
  const GgufFile file(write(small_model()));
  EXPECT_EQ(file["general.architecture"].string(), "llama");
  EXPECT_EQ(file["blocks"].integer(0, std::numeric_limits<std::int64_t>::max()), 4'000'000'000);
  EXPECT_EQ(file["base"].number(), 0.5);
  EXPECT_EQ(file["tokens"].strings(), (std::vector<std::string_view>{"a", "", "\n\n"}));
  EXPECT_EQ(file["types"].integers(), (std::vector<std::int64_t>{-1, 7}));
  EXPECT_EQ(file.find("other"), nullptr);
  const GgufTensor& matrix = file.tensors().at("matrix");
  EXPECT_EQ(matrix.shape, (std::vector<std::int64_t>{3, 32}));
  EXPECT_EQ(matrix.type, GgmlType::kQ4_0);
  EXPECT_EQ(matrix.bytes.size(), 3 * 18);
  EXPECT_EQ(file.tensors().at("norm").bytes.data() - matrix.bytes.data(), 64);
}

TEST_F(Gguf, ReadsWhatItWrote) {
  const GgufFile other(write(small_model()));
  GgufWriter writer;
  writer.add("general.architecture", "qwen2");
  writer.add("count", 7U);
  writer.add("rate", 0.25);
  writer.add("flag", true);
  writer.add("numbers", std::vector<std::int32_t>{-3, 4});
  writer.add("scores", std::vector<float>{0.5F});
  writer.add("tokens", other["tokens"]);
  writer.add("texts", other["tokens"].strings());
  writer.add_tensor("odd", {3}, GgmlType::kF32);
  writer.add_tensor("blocks", {2, 64}, GgmlType::kQ8_0);
  const std::string bytes[] = {std::string(12, 'a'), std::string(2 * 68, 'b')};
  writer.write(folder_ / "new.gguf", [&](std::size_t i) { return bytes[i]; });

  const GgufFile file(folder_ / "new.gguf");
  EXPECT_EQ(file["general.architecture"].string(), "qwen2");
  EXPECT_EQ(file["count"].integer(0, 10), 7);
  EXPECT_EQ(file["rate"].number(), 0.25);
  EXPECT_TRUE(file["flag"].boolean());
  EXPECT_EQ(file["numbers"].integers(), (std::vector<std::int64_t>{-3, 4}));
  EXPECT_EQ(file["scores"].numbers(), std::vector<double>{0.5});
  EXPECT_EQ(file["tokens"].strings(), other["tokens"].strings());
  EXPECT_EQ(file["texts"].strings(), other["tokens"].strings());
  EXPECT_EQ(file.tensors().at("blocks").shape, (std::vector<std::int64_t>{2, 64}));
  for (const auto& [name, expected] : {std::pair("odd", bytes[0]), std::pair("blocks", bytes[1])}) {
    const auto found = file.tensors().at(name).bytes;
    EXPECT_EQ(std::string_view(reinterpret_cast<const char*>(found.data()), found.size()), expected);
  }
}

TEST_F(Gguf, SaysWhichValueHasAnotherType) {
  const GgufFile file(write(small_model()));
  const auto says = [&](const auto& use) { return message_of<Error>([&] { use(); }); };
  EXPECT_EQ(says([&] { file["blocks"].string(); }), file.name() + ": blocks: expected a string");
  EXPECT_EQ(says([&] { file["tokens"].string(); }), file.name() + ": tokens: expected a string");
  EXPECT_EQ(says([&] { file["blocks"].integer(0, 100); }), file.name() + ": blocks: 4000000000 is not from 0 to 100");
  EXPECT_EQ(says([&] { file["types"].strings(); }), file.name() + ": types: expected an array of strings");
  EXPECT_EQ(says([&] { file["blocks"].integers(); }), file.name() + ": blocks: expected an array of integers");
  EXPECT_EQ(says([&] { file["other"]; }), file.name() + ": the key other is missing");
}

TEST_F(Gguf, RefusesAFileThatIsCutAnywhere) {
  const std::filesystem::path path = write(small_model());
  for (std::uintmax_t size = std::filesystem::file_size(path); size-- > 0;) {
    std::filesystem::resize_file(path, size);
    const std::string message = message_of<Error>([&] { const GgufFile file(path); });
    EXPECT_TRUE(message.starts_with(path.string() + ": ")) << size << " bytes: " << message;
  }
}

// Counts that would need more memory than any machine has.
TEST_F(Gguf, DoesNotBelieveCounts) {
  constexpr auto kMost = std::numeric_limits<std::uint64_t>::max();
  EXPECT_NE(refusal(Bytes().header(kMost, 0)), "");
  EXPECT_NE(refusal(Bytes().header(0, kMost)), "");
  EXPECT_NE(refusal(Bytes().header(0, 1).number(kMost).data(64)), "");
  EXPECT_NE(refusal(Bytes().header(0, 1).key("a", Type::kString).number(kMost - 8).data(64)), "");
  for (const std::uint64_t count : {kMost, kMost / 4 + 1, std::uint64_t{1} << 40}) {
    EXPECT_NE(refusal(Bytes().header(0, 1).array("a", Type::kF32, count).data(64)), "");
    EXPECT_NE(refusal(Bytes().header(0, 1).array("a", Type::kString, count).data(64)), "");
  }
  constexpr std::int64_t kLarge = std::int64_t{1} << 32;
  EXPECT_NE(refusal(Bytes().header(1, 0).tensor("t", {kLarge, kLarge}, GgmlType::kF32).data(64)), "");
  EXPECT_NE(refusal(Bytes().header(1, 0).tensor("t", {kLarge, kLarge, kLarge, kLarge}, GgmlType::kF32).data(64)), "");
  EXPECT_NE(refusal(Bytes().header(1, 0).tensor("t", {4}, GgmlType::kF32, kMost - 15).data(64)), "");
}

TEST_F(Gguf, RefusesWhatItDoesNotUnderstand) {
  const auto has = [&](const Bytes& bytes, std::string_view part) {
    const std::string message = refusal(bytes);
    EXPECT_NE(message.find(part), std::string::npos) << message;
  };
  has(Bytes().string("PK, an archive of another kind"), "not a GGUF file");
  has(Bytes().header(0, 0, 1), "version 1 is not supported");
  has(Bytes().header(0, 0, 0x03000000), "big-endian");
  has(Bytes().header(0, 1).key("a", static_cast<Type>(99)).data(64), "a: values of type 99 are not supported");
  has(Bytes().header(0, 1).array("a", Type::kArray, 1).data(64), "a: values of type 9 are not supported");
  has(Bytes().header(0, 2).key("a", Type::kBool).number('\1').key("a", Type::kBool).number('\1'),
      "a: the file has this key twice");
  has(Bytes().header(0, 1).key("general.alignment", Type::kU32).number(48U), "48 is not a power of two");
  has(Bytes().header(1, 0).tensor("t", {256}, static_cast<GgmlType>(16)).data(66), "tensor t: its number format (IQ2_XXS)");
  has(Bytes().header(1, 0).tensor("t", {33}, GgmlType::kQ8_0).data(84), "rows of 33 numbers cannot be Q8_0");
  has(Bytes().header(1, 0).tensor("t", {-1}, GgmlType::kF32).data(84), "a size of -1");
  has(Bytes().header(1, 0).tensor("t", {}, GgmlType::kF32).data(84), "0 dimensions");
  has(Bytes().header(2, 0).tensor("t", {1}, GgmlType::kF32).tensor("t", {1}, GgmlType::kF32).data(84), "tensor t twice");
}

}  // namespace
}  // namespace rhea
