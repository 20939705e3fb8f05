// A grammar for tool calls accepts what the chat template trains a model to write.
#include "rhea/chat/response_format.h"
#include "rhea/core/files.h"
#include "rhea/inference/grammar/grammar_compiler.h"
#include "rhea/tokenizers/training/train_bpe.h"
#include "tests/unit/tokenizers/fixtures.h"

#include <gtest/gtest.h>

#include <algorithm>

namespace rhea {
namespace {

bool grammar_accepts(const std::string& template_name, const std::string& call) {
  constexpr const char* kSchema = R"({"type": "object", "required": ["zip"], "properties": {
      "zip": {"type": "string", "description": "Where"}, "exact": {"type": "boolean"}, "days": {"type": ["integer", "null"]}}})";
  const ChatTemplate chat(template_name, read_file(".venv/templates/trl/chat_templates/" + template_name + ".jinja", 1U << 20U));
  const auto format = std::make_shared<const ResponseFormat>(
      ResponseFormat::of(chat, {.messages = {}, .variables = {{"bos_token", "<s>"}, {"eos_token", "</s>"}}}));
  test::Folder folder;
  const auto tokenizer = folder.load(train_bpe([](std::string&) { return false; }, {.vocab_size = 258}));
  GrammarCompiler compiler(*tokenizer, {0}, format);
  const auto grammar = compiler.compile({.tools = {{"ship", kSchema}}, .format = format.get(), .must_call = true});
  const auto state = grammar->start();
  return std::ranges::all_of(tokenizer->encode_located(call), [&](const LocatedToken& token) { return state->accept(token.id); });
}

TEST(CallGrammar, TakesPythonsWordsWhereTheSchemaAllowsTheirValues) {
  const auto call = [](const std::string& exact, const std::string& days) {
    return "<tool_call>\n<function=ship>\n<parameter=zip>\n101\n</parameter>\n<parameter=exact>\n" + exact +
           "\n</parameter>\n<parameter=days>\n" + days + "\n</parameter>\n</function>\n</tool_call>";
  };
  EXPECT_TRUE(grammar_accepts("qwen3_5_nothink", call("False", "None")));
  EXPECT_TRUE(grammar_accepts("qwen3_5_nothink", call("true", "7")));
  EXPECT_FALSE(grammar_accepts("qwen3_5_nothink", call("None", "7")));
  EXPECT_TRUE(grammar_accepts("lfm2_2_5", "<|tool_call_start|>[ship(zip='1\\'01', exact=True, days=None)]<|tool_call_end|>"));
  EXPECT_FALSE(grammar_accepts("lfm2_2_5", "<|tool_call_start|>[ship(zip='101', days=True)]<|tool_call_end|>"));
}

TEST(CallGrammar, OptionalArgumentsStandAnywhere) {
  EXPECT_TRUE(grammar_accepts("lfm2_2_5", R"(<|tool_call_start|>[ship(days=3, zip="101", exact=true)]<|tool_call_end|>)"));
  EXPECT_FALSE(grammar_accepts("lfm2_2_5", "<|tool_call_start|>[ship(days=3, exact=true)]<|tool_call_end|>"));
}

}  // namespace
}  // namespace rhea
