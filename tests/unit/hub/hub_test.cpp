#include "rhea/hub/hub.h"

#include "rhea/core/error.h"
#include "rhea/core/files.h"
#include "rhea/hub/checksum.h"
#include "rhea/hub/hub_name.h"
#include "rhea/hub/model_files.h"
#include "rhea/hub/progress.h"
#include "rhea/hub/repository_files.h"
#include "tests/unit/core/temporary_folder.h"

#include <gtest/gtest.h>

namespace rhea {
namespace {

std::string parts_of(const std::optional<HubName>& name) {
  return name ? fmt::format("{} {} {} {}", name->repository, name->revision, name->path, name->quantisation) : "none";
}

TEST(HubName, OfModels) {
  EXPECT_EQ(parts_of(parse_model_name("org/name")), "org/name main  ");
  EXPECT_EQ(parts_of(parse_model_name("org/name@v1.0")), "org/name v1.0  ");
  EXPECT_EQ(parts_of(parse_model_name("org/name:Q4_K_M")), "org/name main  Q4_K_M");
  EXPECT_EQ(parts_of(parse_model_name("org/name@v1.0:Q4_K_M")), "org/name v1.0  Q4_K_M");
  EXPECT_EQ(parts_of(parse_model_name("org/name@refs/pr/3/a/b.gguf")), "org/name refs/pr/3 a/b.gguf ");
  EXPECT_EQ(parts_of(parse_model_name("hf://org/name")), "org/name main  ");
  EXPECT_EQ(parts_of(parse_model_name("https://huggingface.co/org/name")), "org/name main  ");
}

TEST(HubName, AsBrowsersAndOllamaSpellThem) {
  EXPECT_EQ(parts_of(parse_model_name("hf.co/org/name:Q4_K_M")), "org/name main  Q4_K_M");
  EXPECT_EQ(parts_of(parse_model_name("hf.co/org/name:latest")), "org/name main  ");
  EXPECT_EQ(parts_of(parse_model_name("https://huggingface.co/org/name/")), "org/name main  ");
  EXPECT_EQ(parts_of(parse_model_name("https://huggingface.co/org/name/tree/v2")), "org/name v2  ");
  EXPECT_EQ(parts_of(parse_model_name("https://huggingface.co/org/name/blob/main/a/b.gguf")), "org/name main a/b.gguf ");
  EXPECT_EQ(parts_of(parse_model_name("huggingface.co/org/name/resolve/v2/b.gguf?download=true")), "org/name v2 b.gguf ");
  EXPECT_EQ(parts_of(parse_model_name("gpt2@v2")), "openai-community/gpt2 v2  ");
}

TEST(HubName, PathsAreNone) {
  for (const char* path : {"name", "./org/name", "../org/name", "/org/name", "~/name", "org/name/", "a/b/c", "a/b.gguf", "a/..",
                           "a/b--c", "a/b@..", "a/b@../../x", "a b/c", "", "a/b.git", "a/b\nc", "hf://datasets/org/name"}) {
    EXPECT_EQ(parts_of(parse_model_name(path)), "none") << path;
  }
  EXPECT_EQ(parts_of(parse_model_name("org/" + std::string(1 << 20, 'x'))), "none");
}

TEST(HubName, WhatIsOnDiskIsMeant) {
  EXPECT_TRUE(looks_like_hub_name("tests_/unit"));
  EXPECT_FALSE(looks_like_hub_name("tests/unit_"));
  EXPECT_FALSE(looks_like_hub_name("tests/unit"));
}

TEST(HubName, OfDatasets) {
  EXPECT_EQ(parts_of(parse_dataset_name("hf://datasets/org/name")), "org/name main  ");
  EXPECT_EQ(parts_of(parse_dataset_name("hf://datasets/org/name@refs/convert/parquet/default/")),
            "org/name refs/convert/parquet default ");
  EXPECT_EQ(parts_of(parse_dataset_name("hf://datasets/org/name/en/*.json.gz")), "org/name main en/*.json.gz ");
  EXPECT_THROW(parse_dataset_name("hf://datasets/name"), UsageError);
}

std::string checksum(const std::string& expected, const std::string& bytes, std::size_t piece) {
  Checksum sum(expected, bytes.size());
  for (std::size_t at = 0; at < bytes.size(); at += piece) {
    sum.update(std::string_view(bytes).substr(at, piece));
  }
  return sum.finish();
}

// From sha256sum and `git hash-object`.
TEST(Checksum, IsThatOfGitAndSha256sum) {
  const std::string million(1'000'000, 'a');
  for (const std::size_t piece : {1UL, 63UL, 64UL, 1000UL, 2'000'000UL}) {
    EXPECT_EQ(checksum(std::string(64, '0'), million, piece), "cdc76e5c9914fb9281a1c7e284d73e67f1809a48a497200e046d39ccc7112cd0");
    EXPECT_EQ(checksum(std::string(40, '0'), "hello\n", piece), "ce013625030ba8dba906f756967f9e9ca394464a");
  }
  EXPECT_EQ(checksum(std::string(64, '0'), "", 1), "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855");
  EXPECT_EQ(checksum(std::string(40, '0'), "", 1), "e69de29bb2d1d6434b8b29ae775ad8c2e48c5391");
}

std::vector<RepositoryFile> files_named(const std::vector<std::string>& names) {
  std::vector<RepositoryFile> files;
  for (const std::string& name : names) {
    files.push_back({.path = name, .size = 1, .blob_id = std::string(40, '0')});
  }
  return files;
}

std::string chosen(const std::string& model, const std::vector<std::string>& names) {
  std::string joined;
  for (const RepositoryFile& file : choose_model_files(*parse_model_name(model), files_named(names))) {
    joined += (joined.empty() ? "" : " ") + file.path;
  }
  return joined;
}

TEST(ModelFiles, AreThoseThatRheaReads) {
  EXPECT_EQ(
      chosen("a/b", {".gitattributes", "README.md", "config.json", "model.safetensors", "onnx/model.onnx", "original/params.json",
                     "pytorch_model.bin", "pytorch_model.bin.index.json", "tokenizer.json", "trainer_state.json"}),
      "config.json tokenizer.json model.safetensors");
  EXPECT_EQ(chosen("a/b", {"config.json", "consolidated.safetensors", "model-00001-of-00002.safetensors",
                           "model-00002-of-00002.safetensors", "model.safetensors.index.json"}),
            "config.json model.safetensors.index.json model-00001-of-00002.safetensors model-00002-of-00002.safetensors");
  EXPECT_EQ(chosen("a/b", {"adapter_config.json", "adapter_model.safetensors"}), "adapter_config.json adapter_model.safetensors");
  EXPECT_THROW(chosen("a/b", {"config.json", "hf_quant_config.json", "model.safetensors"}), Error);
  EXPECT_EQ(chosen("a/b", {"additional_chat_templates/tool_use.jinja", "additional_chat_templates/a.md", "model.safetensors"}),
            "additional_chat_templates/tool_use.jinja model.safetensors");
}

TEST(ModelFiles, OfGgufIsOne) {
  const std::vector<std::string> names = {"README.md", "b-Q4_K_M.gguf", "b-UD-Q4_K_M.gguf", "b.q8_0.gguf", "mmproj-Q8_0.gguf"};
  EXPECT_EQ(chosen("a/b", names), "b-Q4_K_M.gguf");
  EXPECT_EQ(chosen("a/b:Q8_0", names), "b.q8_0.gguf");
  EXPECT_EQ(chosen("a/b/b-UD-Q4_K_M.gguf", names), "b-UD-Q4_K_M.gguf");
  EXPECT_EQ(chosen("a/b", {"only.gguf"}), "only.gguf");
  EXPECT_THROW(chosen("a/b:Q2_K", names), Error);
  EXPECT_THROW(chosen("a/b", {"b-00001-of-00002.gguf", "pytorch_model.bin"}), Error);
}

std::vector<RepositoryFile> parse_page(std::string text) {
  const std::string name = "page";
  JsonParser parser;
  std::vector<RepositoryFile> files;
  append_listed_files(parser.parse(name, text), files);
  return files;
}

TEST(RepositoryFiles, MustStayInTheirFolder) {
  const auto entry = [](const std::string& path, const std::string& oid) {
    return fmt::format(R"([{{"type": "file", "path": "{}", "size": 1, "oid": "{}"}}])", path, oid);
  };
  const std::string oid(40, 'a');
  EXPECT_EQ(parse_page(entry("a/b.json", oid)).size(), 1U);
  for (const char* path : {"../a", "/etc/passwd", "a/../../b", "a/..", "", "a//b", "a\\u0000b"}) {
    EXPECT_THROW(parse_page(entry(path, oid)), Error) << path;
  }
  EXPECT_THROW(parse_page(entry("a", "../../a")), Error);
}

TEST(RepositoryFiles, AreRememberedAsListed) {
  const testing::TemporaryFolder folder;
  std::vector<RepositoryFile> files = files_named({"a \"b\".json", "c.safetensors"});
  files[1].sha256 = std::string(64, 'b');
  write_file_list(folder.path() / "list.json", files);
  const auto read = read_file_list(folder.path() / "list.json");
  ASSERT_TRUE(read && read->size() == 2);
  EXPECT_EQ((*read)[0].path, files[0].path);
  EXPECT_EQ((*read)[1].etag(), files[1].sha256);
  EXPECT_FALSE(read_file_list(folder.path() / "none.json"));
  write_file_atomically(folder.path() / "cut.json", "{\"format_version\": 1, \"files\": {");
  EXPECT_FALSE(read_file_list(folder.path() / "cut.json"));
}

TEST(BytesText, IsShort) {
  EXPECT_EQ(bytes_text(0), "0 bytes");
  EXPECT_EQ(bytes_text(270523904), "271 MB");
  EXPECT_EQ(bytes_text(4'980'000'000), "5.0 GB");
}

}  // namespace
}  // namespace rhea
