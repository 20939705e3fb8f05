#include "rhea/checkpoint/index.h"

#include "../core/temporary_folder.h"
#include "rhea/core/error.h"
#include "rhea/core/hash.h"

#include <gtest/gtest.h>

namespace rhea {
namespace {

using testing::message_of;

CheckpointIndex example() {
  CheckpointIndex index{.step = 3, .values_json = R"({"progress":{"seconds":0.1,"step":3}})"};
  index.files["model.safetensors"] = {.bytes = 16, .xxh64 = 7};
  index.model["weight"] = {.dtype = at::kFloat,
                           .shape = {2, 2},
                           .slices = SlicePool().intern({{.file = "model.safetensors", .offset = {0, 0}, .shape = {2, 2}}})};
  return index;
}

// The example's text with `from` replaced and the checksum made right.
std::string edited(const std::string& from, const std::string& to) {
  std::string body = to_text(example()).substr(33);
  body.replace(body.find(from), from.size(), to);
  return fmt::format("{{\"checksum\": \"{:016x}\",\n{}", xxh64(body), body);
}

TEST(CheckpointIndex, HasTheDocumentedText) {
  EXPECT_EQ(to_text(example()).substr(33), R"("format": "rhea-checkpoint",
"version": 1,
"step": 3,
"files": {
"model.safetensors": {"bytes":16,"xxh64":"0000000000000007"}},
"model": {
"weight": {"dtype":"F32","shape":[2,2],"slices":[{"file":"model.safetensors","offset":[0,0],"shape":[2,2]}]}},
"optimizer": {
},
"values": {"progress":{"seconds":0.1,"step":3}}}
)");
}

TEST(CheckpointIndex, IsReadAsItWasWritten) {
  const CheckpointIndex read = parse_index(to_text(example()), "step-3/index.json");
  EXPECT_EQ(to_text(read), to_text(example()));
}

TEST(CheckpointIndex, AnUnknownDtypeIsNamedWithItsTensor) {
  const std::string said = message_of<Error>([] { parse_index(edited("F32", "F33"), "step-3/index.json"); });
  EXPECT_TRUE(said.starts_with("step-3/index.json: ")) << said;
  EXPECT_NE(said.find("weight"), std::string::npos) << said;
  EXPECT_NE(said.find("expected a dtype of F64, F32, F16, BF16, F8_E4M3, I64, I32, I16, I8, U8 or BOOL, found \"F33\""),
            std::string::npos)
      << said;
}

TEST(CheckpointIndex, RefusesAKeyThatOccursTwice) {
  const std::string said = message_of<Error>([] { parse_index(edited("\"seconds\":0.1", "\"step\":4"), "step-3/index.json"); });
  EXPECT_EQ(said, "step-3/index.json: top level: an object has two fields named \"step\"");
}

}  // namespace
}  // namespace rhea
