#include "rhea/config/spec/recipe_files.h"

#include "rhea/core/error.h"
#include "rhea/core/files.h"
#include "tests/unit/core/temporary_folder.h"

#include <gtest/gtest.h>

namespace rhea {
namespace {

RecipeFiles sample_recipe() {
  return {{.path = "/my work/src/mine.cpp", .text = "#include \"../loss.h\"\n3 /x\n"},
          {.path = "/my work/loss.h", .text = "// caf\xe9, without a last line break"},
          {.path = "/empty.h", .text = ""}};
}

TEST(RecipeFiles, TheHashCoversTextsButNotPaths) {
  RecipeFiles files = sample_recipe();
  files[1].path = "/elsewhere/loss.h";
  EXPECT_EQ(hash_recipe_files(files), hash_recipe_files(sample_recipe()));
  std::swap(files[1].text, files[2].text);
  EXPECT_NE(hash_recipe_files(files), hash_recipe_files(sample_recipe()));
}

TEST(RecipeFiles, AProgramCarriesThem) {
  const testing::TemporaryFolder folder;
  write_file(folder.path() / "program", "code\n12");
  EXPECT_TRUE(recipe_files_of(folder.path() / "program").empty());
  append_recipe_files(folder.path() / "program", sample_recipe());
  EXPECT_EQ(recipe_files_text(recipe_files_of(folder.path() / "program")), recipe_files_text(sample_recipe()));
  EXPECT_TRUE(own_recipe_files().empty());
}

TEST(RecipeFiles, UnpackedOnesFindEachOther) {
  const testing::TemporaryFolder folder;
  EXPECT_TRUE(read_recipe_files(folder.path()).empty());
  write_file(folder.path() / kRecipeFilesName, recipe_files_text(sample_recipe()));
  const std::filesystem::path source = unpack_recipe_files(read_recipe_files(folder.path()), folder.path());
  EXPECT_EQ(read_file(source), sample_recipe()[0].text);
  EXPECT_EQ(read_file(source.parent_path() / "../loss.h"), sample_recipe()[1].text);
}

TEST(RecipeFiles, ACorruptListIsRejected) {
  const testing::TemporaryFolder folder;
  for (const char* text :
       {"", "1", "x /a\nb\n", "9 /a\nb\n", "1 /a\nbc", "1 a\nb\n", "1 /a/../../b\nc\n", "1 /\nb\n", "-1 /a\n\n"}) {
    write_file(folder.path() / kRecipeFilesName, text);
    EXPECT_THROW(read_recipe_files(folder.path()), InputError) << text;
  }
}

}  // namespace
}  // namespace rhea
