#include "rhea/core/printable.h"

#include "rhea/core/error.h"

#include <gtest/gtest.h>

namespace rhea {
namespace {

TEST(Printable, TextStaysAsItIs) {
  EXPECT_EQ(printable("a \"quote\"\nline, \u00e9 \u4f60 \U0001F44B\U0001F3FD"),
            "a \"quote\"\nline, \u00e9 \u4f60 \U0001F44B\U0001F3FD");
  EXPECT_EQ(printable(""), "");
}

TEST(Printable, WhatATerminalWouldObeyIsWrittenOut) {
  EXPECT_EQ(printable("\x1b[31mred\x1b[0m\t\r\x7f"), "\\x1b[31mred\\x1b[0m\\t\\x0d\\x7f");
  EXPECT_EQ(printable(std::string("a\0b", 3)), "a\\x00b");
  EXPECT_EQ(printable("\xC2\x9B"
                      "31m"),
            "\\xc2\\x9b31m");  // CSI as one character
}

TEST(Printable, BytesThatAreNoUtf8AreWrittenOut) {
  EXPECT_EQ(printable("caf\xE9 \xFF\xC3"), "caf\\xe9 \\xff\\xc3");
}

TEST(Printable, MessagesOfErrorsAre) {
  try {
    fail("{}: no such key", "a\x1b]0;title\x07\xFF");
  } catch (const Error& error) {
    EXPECT_STREQ(error.what(), "a\\x1b]0;title\\x07\\xff: no such key");
  }
}

TEST(Shortened, LongTextLosesItsMiddle) {
  EXPECT_EQ(shortened("0123456789", 10), "0123456789");
  EXPECT_EQ(shortened("0123456789ABCDEF", 8), "012345 ... (8 bytes) ... EF");
  EXPECT_EQ(shortened("01234\u00e9__________\u00e9F", 8), "01234 ... (14 bytes) ... F") << "characters stay whole";
  EXPECT_EQ(shortened("\u4f60\u597d\u4f60", 0), " ... (9 bytes) ... ");
}

TEST(ElideMiddle, CutsAtCodePoints) {
  EXPECT_EQ(elide_middle("abcdef", 6), "abcdef");
  EXPECT_EQ(elide_middle("abcdef", 5), "ab…ef");
  EXPECT_EQ(elide_middle("äöüäöü", 4), "äö…ü");
  EXPECT_EQ(elide_middle("abc", 1), "…");
  EXPECT_EQ(elide_middle("abc", 0), "");
}

TEST(Shortened, MessagesOfErrorsAre) {
  try {
    fail("a.json:1: the object has no field \"text\"; it has {}: give another", std::string(1 << 20, 'x'));
  } catch (const Error& error) {
    const std::string said = error.what();
    EXPECT_LT(said.size(), 33U << 10);
    EXPECT_TRUE(said.starts_with("a.json:1: the object") && said.ends_with("x: give another")) << said;
  }
}

TEST(Wrapped, BreaksAtSpacesAndKeepsCommandsAndColumnsWhole) {
  EXPECT_EQ(wrapped("één twee drie vier\nvijf\n", 13), "één twee drie\n    vier\nvijf\n");
  EXPECT_EQ(wrapped("see /a/very/long/path now", 10), "see\n    /a/very/long/path\n    now");
  EXPECT_EQ(wrapped("to go on: rhea resume run a=1", 20), "to go on:\n    rhea resume run a=1");
  EXPECT_EQ(wrapped("step: 1  loss: 2.5  tps: 30", 25), "step: 1  loss: 2.5\n    tps: 30");
  EXPECT_EQ(wrapped("\033[31mred\033[0m text", 8), "\033[31mred\033[0m text");
}

}  // namespace
}  // namespace rhea
