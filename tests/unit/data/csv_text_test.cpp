#include "rhea/data/readers/tables/csv_text.h"

#include <gtest/gtest.h>

namespace rhea {
namespace {

TEST(FormulaGuard, GivesBackEveryText) {
  for (const std::string text : {"", "'", "''", "=1", "'=1", "''@a", "' - a", " '=1", "'-5", "-5", "'tis"}) {
    EXPECT_EQ(with_formula(without_formula(text)), text);
  }
  EXPECT_EQ(without_formula("'tis"), "'tis");
}

}  // namespace
}  // namespace rhea
