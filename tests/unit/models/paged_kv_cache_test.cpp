#include "rhea/models/paged_kv_cache.h"

#include <ATen/ops/ones.h>
#include <ATen/ops/zeros.h>
#include <gtest/gtest.h>

#include <array>

namespace rhea {
namespace {

TEST(PagedKvCache, APoolDoublesOnlyUpToTheCapacity) {
  PagedKvCache cache(/*capacity=*/20);
  at::Tensor pool;
  const auto slots_after_storing = [&](std::int32_t slot) {
    const std::array sequences{std::span<const std::int32_t>(&slot, 1)};
    cache.begin_pass(sequences, at::zeros({1, 1}, at::kInt), at::zeros({1, 1}, at::kInt));
    cache.store(pool, at::ones({1, 4}));
    return pool.size(0);
  };
  EXPECT_EQ(slots_after_storing(8), 16);
  EXPECT_EQ(slots_after_storing(16), 20);
  EXPECT_EQ(pool[8].sum().item<float>(), 4);
}

}  // namespace
}  // namespace rhea
