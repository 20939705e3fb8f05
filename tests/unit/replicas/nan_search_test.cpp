#include "rhea/ft/replicas/nan_search.h"

#include <gtest/gtest.h>

#include <functional>

namespace rhea {
namespace {

using Workers = std::vector<std::int64_t>;

// Runs the probes of three workers after a step that was not finite, and returns the faulty ones.
Workers run_probes(NanSearch& search, const std::function<bool(std::int64_t worker, std::int64_t part)>& fails) {
  EXPECT_FALSE(search.accepts_step(/*is_finite=*/false));
  Workers faulty;
  while (search.is_probing()) {
    std::vector<std::int64_t> flags;
    for (std::int64_t worker = 0; worker < 3; ++worker) {
      flags.push_back(fails(worker, search.part_of(worker)) ? 1 : 0);
    }
    faulty = search.end_probe(flags);
  }
  return faulty;
}

TEST(NanSearch, FindsTheWorkersThatFailWhereAnotherSucceeds) {
  NanSearch search;
  EXPECT_EQ(run_probes(search, [](auto worker, auto) { return worker != 1; }), (Workers{0, 2}));
  EXPECT_EQ(run_probes(search, [](auto worker, auto part) { return worker == 2 && part == 2; }), Workers{2});
  EXPECT_EQ(search.part_of(1), 1);
}

TEST(NanSearch, BlamesNoWorkerForItsDataOrForTheWeights) {
  NanSearch search;
  EXPECT_EQ(run_probes(search, [](auto, auto part) { return part == 1; }), Workers{});
  EXPECT_TRUE(search.accepts_step(/*is_finite=*/false));
  EXPECT_EQ(run_probes(search, [](auto, auto) { return true; }), Workers{});
  EXPECT_TRUE(search.accepts_step(/*is_finite=*/false));
}

TEST(NanSearch, RetriesEachStepThreeTimesIfNoProbeFails) {
  NanSearch search;
  for (const bool ends_finite : {true, false}) {
    for (int retry = 0; retry < 3; ++retry) {
      EXPECT_EQ(run_probes(search, [](auto, auto) { return false; }), Workers{});
    }
    EXPECT_TRUE(search.accepts_step(ends_finite));
  }
}

}  // namespace
}  // namespace rhea
