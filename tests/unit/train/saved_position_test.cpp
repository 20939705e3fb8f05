// The data position, as index.json holds it.
#include "rhea/data/loader/data_position.h"

#include <gtest/gtest.h>

namespace rhea {
namespace {

void expect_saved_as(const DataPosition& position, const std::string& text) {
  EXPECT_EQ(to_json(position), text);
  EXPECT_EQ(to_json(data_position_from_json(text)), text);
}

TEST(SavedPosition, HasEveryFieldOfEachCorpus) {
  DataPosition position{.corpora = {{.epoch = 1, .document = 2, .token = 3, .served = 4, .rows = 5, .window = 6}},
                        .seq_len = 7,
                        .rows = 5,
                        .stream = "s",
                        .revisions = {{"a", "b"}},
                        .files_read = "f"};
  expect_saved_as(position, R"({"epoch":1,"document":2,"token":3,"served":4,"seq_len":7,"rows":5,"stream":"s","window":6,)"
                            R"("revisions":{"a":"b"},"files_read":"f"})");
  position.corpora.push_back({.epoch = 8, .document = 9, .token = 10, .served = 11, .rows = 12});
  position.rows = 17;
  expect_saved_as(position, R"({"epoch":0,"document":0,"token":0,"served":0,"seq_len":7,"rows":17,"stream":"s",)"
                            R"("revisions":{"a":"b"},"files_read":"f","corpora":[)"
                            R"({"epoch":1,"document":2,"token":3,"served":4,"rows":5,"window":6},)"
                            R"({"epoch":8,"document":9,"token":10,"served":11,"rows":12}]})");
}

}  // namespace
}  // namespace rhea
