#include "rhea/data/sample_formats/values/long_chats.h"

#include "rhea/chat/messages.h"
#include "rhea/chat/normalize/message_fields.h"
#include "rhea/core/files.h"
#include "rhea/tokenizers/training/train_bpe.h"

#include <gtest/gtest.h>
#include <unistd.h>

#include <map>

namespace rhea {
namespace {

std::unique_ptr<Tokenizer> tokenizer_of_bytes() {
  const std::filesystem::path file = std::filesystem::path(testing::TempDir()) / ("bytes-" + std::to_string(getpid()) + ".json");
  write_file(file, train_bpe([](std::string& /*text*/) { return false; }, {.vocab_size = 258}));
  auto tokenizer = load_tokenizer(file);
  std::filesystem::remove(file);
  return tokenizer;
}

// Each message is two bytes: the first letter of its role, and its number.
std::string shortened_chat(std::string_view roles, std::int64_t tokens) {
  const std::map<char, const char*> names = {{'s', "system"}, {'u', "user"}, {'a', "assistant"}, {'t', "tool"}};
  std::vector<jinja::Value> messages;
  for (const char role : roles) {
    messages.push_back(make_message(names.at(role), role + std::to_string(messages.size())));
  }
  const RenderChat render = [](const std::vector<jinja::Value>& kept) {
    Sample sample{.text = "", .targets = std::vector<TextSpan>()};
    for (const jinja::Value& message : kept) {
      sample.text += content_text(message);
      if (is_assistant(message)) {
        sample.targets->push_back({.begin = sample.text.size() - 2, .end = sample.text.size()});
      }
    }
    return sample;
  };
  const auto tokenizer = tokenizer_of_bytes();
  const Sample sample = render_within({.tokenizer = tokenizer.get(), .tokens = tokens}, messages, render);
  EXPECT_EQ(sample.warnings.empty(), sample.text.size() == 2 * roles.size());
  return sample.text;
}

TEST(LongChats, LoseTheFewestOldestExchanges) {
  EXPECT_EQ(shortened_chat("suauaua", 14), "s0u1a2u3a4u5a6");
  EXPECT_EQ(shortened_chat("suauaua", 13), "s0u3a4u5a6");
  EXPECT_EQ(shortened_chat("suauaua", 9), "s0u5a6");
  EXPECT_EQ(shortened_chat("suauaua", 0), "s0u1a2u3a4u5a6");
  EXPECT_EQ(shortened_chat("uauauu", 8), "u0a1u2a3u4u5");  // the rest has no target
  EXPECT_EQ(shortened_chat("uauua", 6), "u2u3a4");
}

TEST(LongChats, AnAgentKeepsItsRequestAndItsLastCall) {
  EXPECT_EQ(shortened_chat("uauatatata", 16), "u2a3t4a5t6a7t8a9");
  EXPECT_EQ(shortened_chat("uauatatata", 15), "u2a5t6a7t8a9");
  EXPECT_EQ(shortened_chat("suatattata", 10), "s0u1a7t8a9");
}

TEST(LongChats, StayWholeIfTheirLastResponseCannotBeReached) {
  EXPECT_EQ(shortened_chat("suaua", 5), "s0u3a4");
  EXPECT_EQ(shortened_chat("suaua", 4), "s0u1a2u3a4");
}

}  // namespace
}  // namespace rhea
