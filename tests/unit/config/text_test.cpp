// What is written reads back from TOML.
#include "rhea/config/generate_config.h"
#include "rhea/config/text_value.h"
#include "tests/unit/config/parse_helpers.h"

#include <gtest/gtest.h>

#include <bit>
#include <cmath>
#include <limits>
#include <random>

namespace rhea {
namespace {

TEST(ToToml, TheDefaultsReadBack) {
  const std::string text = testing::config_to_toml(PretrainConfig());
  EXPECT_EQ(testing::config_to_toml(testing::parsed("run.toml", text)), text);
}

TEST(ToToml, EveryTextReadsBack) {
  for (const std::string text : {"", "plain", "\"quotes\" 'and' \\slashes\\", "line\nline\r\n\ttab", "\x01\x1f\x7f",
                                 "naïve 日本語 😀", "[x] = # no comment", "true", "5", "\"\"\"", "'''", "trailing\\"}) {
    PretrainConfig config;
    config.job.description = text;
    EXPECT_EQ(testing::parsed("run.toml", testing::config_to_toml(config)).job.description, text) << text;
  }
}

TEST(ToToml, EveryDoubleReadsBack) {
  std::mt19937_64 bits(1);
  std::vector<double> numbers = {
      0.0, 1.0, 0.1, 1.0 / 3, 8e-4, 1e23, 5e-324, std::numeric_limits<double>::max(), 1e16, 123456789012345680.0};
  while (numbers.size() < 80) {
    const auto number = std::abs(std::bit_cast<double>(bits()));
    if (std::isfinite(number)) {
      numbers.push_back(number);
    }
  }
  for (const double number : numbers) {
    PretrainConfig config;
    config.training.max_flops = number;
    EXPECT_EQ(testing::parsed("run.toml", testing::config_to_toml(config)).training.max_flops, number);
  }
}

TEST(ToToml, ListsAndExtremesReadBack) {
  PretrainConfig config;
  config.checkpoint.exclude_from_loading = {"data", "optimizer"};
  config.training.max_tokens = std::numeric_limits<std::int64_t>::max();
  config.checkpoint.enable = true;
  const auto back = testing::parsed("run.toml", testing::config_to_toml(config));
  EXPECT_EQ(back.checkpoint.exclude_from_loading, config.checkpoint.exclude_from_loading);
  EXPECT_EQ(back.training.max_tokens, config.training.max_tokens);
  EXPECT_TRUE(back.checkpoint.enable);
}

TEST(PlainText, IsUtf8WithoutZeroBytes) {
  for (const char* text : {"", "a", "é", "€", "😀", "\xed\x9f\xbf", "\xf4\x8f\xbf\xbf"}) {
    EXPECT_TRUE(is_plain_text(text)) << text;
  }
  for (const char* text : {"\x80", "\xc3", "\xc0\x80", "\xe0\x80\x80", "\xed\xa0\x80", "\xf0\x80\x80\x80", "\xf4\x90\x80\x80",
                           "\xf5\x80\x80\x80", "\xe2\x82", "a\xffz"}) {
    EXPECT_FALSE(is_plain_text(text));
  }
  EXPECT_FALSE(is_plain_text(std::string_view("a\0b", 3)));
}

// Every default must be a value that its own key accepts, else a saved config.toml could not be read back.
template <class Config>
void expect_sound_declarations() {
  Config config;
  KeyTable keys = key_table_of(config);
  for (Key key : keys.keys()) {
    EXPECT_FALSE(key.help.empty()) << key.full_name();
    EXPECT_NE(key.help.back(), '.') << key.full_name();
    EXPECT_EQ(key.help.find('|'), std::string::npos) << key.full_name() << ": would break the Markdown table";
    const Value value = std::visit([](const auto* field) { return Value(*field); }, key.field);
    EXPECT_NO_THROW(key.set(value, "default")) << key.full_name();
  }
}

TEST(Declarations, AreSound) {
  expect_sound_declarations<PretrainConfig>();
  expect_sound_declarations<GenerateConfig>();
}

}  // namespace
}  // namespace rhea
