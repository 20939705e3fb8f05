#include "rhea/chat/conversation.h"

#include "rhea/chat/answer_stream.h"
#include "rhea/chat/known_templates.h"
#include "rhea/chat/messages.h"
#include "rhea/chat/normalize/template_dialect.h"
#include "rhea/core/error.h"
#include "rhea/core/files.h"
#include "rhea/tokenizers/training/train_bpe.h"

#include <gtest/gtest.h>

namespace rhea {
namespace {

// Each byte is a token, and so are <|im_start|> and <|im_end|>.
std::unique_ptr<Tokenizer> byte_tokenizer(std::vector<std::string> special_tokens = {"<|im_start|>", "<|im_end|>"}) {
  const std::filesystem::path file = std::filesystem::path(testing::TempDir()) / "conversation_tokenizer.json";
  const auto size = static_cast<std::int64_t>(256 + special_tokens.size());
  write_file_atomically(
      file, train_bpe([](std::string&) { return false; }, {.vocab_size = size, .special_tokens = std::move(special_tokens)}));
  return load_tokenizer(file);
}

// "u:question a:answer u:question a:"
constexpr std::string_view kShort =
    "{% for m in messages %}{{ m.role[0] }}:{{ m.content }}{{ '<|im_end|>' if m.role == 'assistant' }} {% endfor %}"
    "{% if add_generation_prompt %}a:{{ '' if enable_thinking is undefined or enable_thinking else '<think></think>' }}{% endif "
    "%}";

class ConversationTest : public testing::Test {
 protected:
  Conversation make(std::int64_t context = 1000, std::string_view source = kShort, bool thinking = true) const {
    return {ChatTemplate("test", source), *tokenizer_, {.thinking = thinking, .context = context, .answer_room = 10}};
  }
  std::string text(const Conversation::Prompt& prompt) const { return tokenizer_->decode(prompt.tokens); }

  std::unique_ptr<Tokenizer> tokenizer_ = byte_tokenizer();
};

TEST_F(ConversationTest, RemembersWhatWasSaid) {
  Conversation conversation = make();
  const auto first = conversation.ask("one?");
  EXPECT_EQ(text(first), "u:one? a:");
  conversation.add_answer("1");
  const auto second = conversation.ask("two?");
  EXPECT_EQ(text(second), "u:one? a:1<|im_end|> u:two? a:");
  EXPECT_TRUE(std::equal(first.tokens.begin(), first.tokens.end(), second.tokens.begin())) << "the model has read these";
  conversation.add_answer("");
  EXPECT_EQ(text(conversation.ask("three?")), "u:one? a:1<|im_end|> u:three? a:") << "a question without an answer is gone";
  conversation.reset();
  conversation.set_system("be brief");
  EXPECT_EQ(text(conversation.ask("four?")), "s:be brief u:four? a:");
}

TEST_F(ConversationTest, ForgetsTheOldestTurnsWhenTheContextIsFull) {
  Conversation conversation = make(/*context=*/100);
  conversation.set_system("S");
  std::int64_t forgotten = 0;
  for (int i = 0; i < 10; ++i) {
    const auto prompt = conversation.ask(fmt::format("q{}", i));
    EXPECT_LE(prompt.tokens.size(), 90U);
    EXPECT_TRUE(text(prompt).starts_with(fmt::format("s:S u:q{}", forgotten += prompt.forgotten))) << text(prompt);
    EXPECT_TRUE(text(prompt).ends_with(fmt::format("u:q{} a:", i)));
    conversation.add_answer("answer");
  }
  EXPECT_GT(forgotten, 2);
  EXPECT_THROW(conversation.ask(std::string(95, 'x')), Error);
  EXPECT_TRUE(text(conversation.ask("q")).ends_with("u:q9 a:answer<|im_end|> u:q a:"))
      << "the question that was refused has taken nothing with it";
}

TEST_F(ConversationTest, KnowsHowAnAnswerEnds) {
  EXPECT_EQ(make().answer_end().token, tokenizer_->id_of("<|im_end|>"));
  EXPECT_EQ(make().answer_end().text, "");
  const auto without_marks = byte_tokenizer({"<s>"});
  const Conversation conversation(ChatTemplate("test", kShort), *without_marks, {.context = 100});
  EXPECT_FALSE(conversation.answer_end().token);
  EXPECT_EQ(conversation.answer_end().text, "<|im_end|>");
}

TEST_F(ConversationTest, TheEndOfAThoughtStopsNoResponse) {
  const auto tokenizer = byte_tokenizer({"<muse>", "<end>", "<stop>"});
  const auto ending_with = [](const std::string& stop) {
    return ChatTemplate("test",
                        "{% for m in messages %}<{{ m.role }}>{% if m.reasoning %}<muse>{{ m.reasoning }}<end>{% endif %}"
                        "{{ m.content }}<end>" +
                            stop + "{% endfor %}{% if add_generation_prompt %}<assistant>{% endif %}");
  };
  EXPECT_EQ(find_answer_end(ending_with("<stop>"), *tokenizer, {}).token, tokenizer->id_of("<stop>"));
  EXPECT_FALSE(find_answer_end(ending_with(""), *tokenizer, {}).token);
  EXPECT_EQ(find_answer_end(ending_with(""), *tokenizer, {}).text, "<end>");

  const ResponseFormat format = ResponseFormat::of(ending_with("<stop>"), {});
  const std::string response = "<muse>Hm.<end>Yes.<end>";
  EXPECT_EQ(format.in_common_form(response), "<think>Hm.</think>Yes.");
  AnswerStream stream(false, "", [](std::string_view, bool) {}, format);
  for (const char& byte : response) {
    stream.push({&byte, 1});
  }
  stream.finish();
  EXPECT_EQ(stream.answer(), "Yes.");
}

TEST_F(ConversationTest, AsksForAnswersWithoutThoughts) {
  Conversation conversation = make(1000, kShort, /*thinking=*/false);
  EXPECT_EQ(text(conversation.ask("q")), "u:q a:<think></think>");
  constexpr std::string_view kAlways =
      "{% for m in messages %}{{ m.content }}.{% endfor %}{% if add_generation_prompt %}<think>\n{% endif %}";
  EXPECT_TRUE(make(1000, kAlways).ask("q").in_thought);
  EXPECT_EQ(make(1000, kAlways, /*thinking=*/false).ask("q").text, "q.<think>\n</think>");
}

TEST(KnownTemplates, ToolsJoinTheFirstMessageWithoutASystemRole) {
  const ChatTemplate chat = with_tools_prologue(
      {"own", "{% for m in messages %}{{ raise_exception('no') if m.role == 'system' }}[{{ m.content }}]{% endfor %}"});
  const ChatInput input{.messages = {}, .tools = probe_tools()};
  const std::string shown = chat.render(input.with_messages({make_message("system", "S"), make_message("user", "Q")})).text;
  EXPECT_TRUE(shown.starts_with("[S\n\nYou have these tools:") && shown.ends_with("directly.\n\nQ]")) << shown;
}

TEST(KnownTemplates, WriteChatsAsTheirModelsReadThem) {
  const auto message = [](const char* role, const char* content) {
    return jinja::Value::dictionary({{"role", role}, {"content", content}});
  };
  const auto render = [&](const char* name) {
    return ChatTemplate(name, find_known_template(name)->source)
        .render({.messages = jinja::Value::list(
                     {message("system", "S"), message("user", "Q"), message("assistant", "A"), message("user", "Q2")}),
                 .add_generation_prompt = true,
                 .variables = {{"bos_token", "<s>"}, {"eos_token", "</s>"}}})
        .text;
  };
  EXPECT_EQ(render("chatml"),
            "<|im_start|>system\nS<|im_end|>\n<|im_start|>user\nQ<|im_end|>\n<|im_start|>assistant\nA<|im_end|>\n"
            "<|im_start|>user\nQ2<|im_end|>\n<|im_start|>assistant\n");
  EXPECT_EQ(render("llama3"),
            "<s><|start_header_id|>system<|end_header_id|>\n\nS<|eot_id|><|start_header_id|>user<|end_header_id|>\n\nQ<|eot_id|>"
            "<|start_header_id|>assistant<|end_header_id|>\n\nA<|eot_id|><|start_header_id|>user<|end_header_id|>\n\nQ2<|eot_id|>"
            "<|start_header_id|>assistant<|end_header_id|>\n\n");
  EXPECT_EQ(
      render("gemma"),
      "<s><start_of_turn>user\nS\n\nQ<end_of_turn>\n<start_of_turn>model\nA<end_of_turn>\n<start_of_turn>user\nQ2<end_of_turn>\n"
      "<start_of_turn>model\n");
  EXPECT_EQ(render("alpaca"), "<s>S\n\n### Instruction:\nQ\n\n### Response:\nA</s>\n\n### Instruction:\nQ2\n\n### Response:\n");
}

}  // namespace
}  // namespace rhea
