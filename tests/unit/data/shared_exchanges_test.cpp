// Which records belong to one conversation, and which scored exchanges are trained on.
#include "rhea/data/loader/shared_exchanges.h"

#include "rhea/chat/messages.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <cctype>
#include <sstream>

namespace rhea::test {
namespace {

// Each word is a record. A letter is an exchange, a digit a system prompt, and "-" a response whose prompt is cut off.
std::vector<PromptHashes> records_of_letters(const std::string& text) {
  std::vector<PromptHashes> records;
  std::istringstream words(text);
  for (std::string word; words >> word;) {
    std::vector<jinja::Value> messages;
    for (const char c : word) {
      if (std::isalpha(c) != 0) {
        messages.push_back(make_message("user", std::string(1, c)));
      }
      messages.push_back(make_message(std::isdigit(c) != 0 ? "system" : "assistant", std::string(1, c)));
    }
    records.push_back(hash_messages(messages));
  }
  return records;
}

// Returns for each record the number of the one whose split it takes.
std::string conversations_of_letters(const std::string& text) {
  const std::vector<PromptHashes> records = records_of_letters(text);
  const std::string numbers = std::string("0123456789").substr(0, records.size());
  std::vector<std::uint64_t> hashes(numbers.begin(), numbers.end());
  join_conversations(records, hashes);
  return {hashes.begin(), hashes.end()};
}

bool is_exchange_trained(const std::string& training, const std::string& held_out) {
  const std::vector<PromptHashes> records = records_of_letters(training + " " + held_out);
  return count_new_exchanges(records, records.size() - 1).at(0) == 0 && !records.back().exchanges.empty();
}

TEST(SharedExchanges, WindowsTakeTheSplitOfTheirBeginning) {
  EXPECT_EQ(conversations_of_letters("cd bc ab wx xy yz"), "222333");
  EXPECT_EQ(conversations_of_letters("1a 2ab 3bc wx -xy -yz"), "000333");
}

TEST(SharedExchanges, ACommonExchangeJoinsNothing) {
  EXPECT_EQ(conversations_of_letters("abt btc tcd wxt xty tyz"), "000333");
  EXPECT_EQ(conversations_of_letters("g gh gha ghb w x y z"), "01234567");
  EXPECT_EQ(conversations_of_letters("atu btu tu x y z"), "012345");
  EXPECT_EQ(conversations_of_letters("1a 1ab 2a 2ab w x y z"), "01234567");
}

TEST(SharedExchanges, TheOnlyConversationStaysDivided) {
  EXPECT_EQ(conversations_of_letters("ab bc cd"), "012");
}

TEST(SharedExchanges, AnExchangeIsFoundInAnyHistory) {
  EXPECT_TRUE(is_exchange_trained("a", "a"));
  EXPECT_TRUE(is_exchange_trained("bc bd", "ab"));
  EXPECT_TRUE(is_exchange_trained("1abc", "2b"));
  EXPECT_TRUE(is_exchange_trained("xt btc", "abt"));
  EXPECT_FALSE(is_exchange_trained("ab", "bc"));
}

TEST(SharedExchanges, TheSameWordsAboutAnotherSubjectAreNew) {
  EXPECT_FALSE(is_exchange_trained("at t", "bt"));
  EXPECT_FALSE(is_exchange_trained("atu", "btu"));
  EXPECT_FALSE(is_exchange_trained("1t", "2t"));
  EXPECT_TRUE(is_exchange_trained("1t 2t", "2t"));
}

}  // namespace
}  // namespace rhea::test
