#include "rhea/finetune/tokens/added_tokens.h"

#include "rhea/config/finetune_config.h"
#include "rhea/core/error.h"
#include "rhea/pretrained/pretrained.h"
#include "rhea/tokenizers/tokenizer.h"
#include "tests/unit/pretrained/tiny_llama.h"
#include "tests/unit/tokenizers/fixtures.h"

#include <gtest/gtest.h>

namespace rhea {
namespace {

TEST(ResponseTokens, StopANewRunIfTheTokenizerCannotKeepThem) {
  const test::Folder folder;
  const auto tokenizer = load_tokenizer(test::write_tiny_llama(folder.path() / "base"));
  const UsedTokens used{.all = {}, .targets = {tokenizer->id_of("<|unused|>").value()}};
  FinetuneConfig config;
  config.dataset.format = "instruct";
  Pretrained base;
  base.tokenizer = folder.path() / "tekken.json";
  write_file(base.tokenizer, "{}");
  EXPECT_THROW(keep_response_tokens(config, used, *tokenizer, base, /*resumes=*/false), UsageError);
  EXPECT_NO_THROW(keep_response_tokens(config, used, *tokenizer, base, /*resumes=*/true));
}

}  // namespace
}  // namespace rhea
