#include "rhea/serve/structured/recent_items.h"

#include <gtest/gtest.h>

namespace rhea::serve {
namespace {

TEST(RecentItems, EvictsTheLeastRecentlyUsed) {
  const std::string item(4000, 'x');
  RecentItems recent(10'000);
  recent.add("a", item);
  recent.add("b", item);
  EXPECT_EQ(recent.find("a"), item);
  recent.add("c", item);
  EXPECT_FALSE(recent.find("b"));
  EXPECT_EQ(recent.find("a"), item);
  recent.add("too large", item + item + item);
  EXPECT_FALSE(recent.find("too large"));
}

}  // namespace
}  // namespace rhea::serve
