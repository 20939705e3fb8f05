// Items of different sizes laid end to end: which one lies at a position, without a list of where each begins.
//
// Keeps the sum of sizes before every 16th item, half a byte an item, and walks over the rest.
#pragma once

#include "rhea/data/cache/index_cache.h"
#include "rhea/data/loader/shuffle.h"

#include <cstdint>
#include <functional>
#include <stop_token>

namespace rhea {

class SizeIndex {
 public:
  using SizeOf = std::function<std::int64_t(std::int64_t number)>;  // at least 0, always the same

  SizeIndex() = default;  // of no items
  // Item i has the size size_of(order(i)). Asks for each size once, unless `cache`, which stands for the sizes, has their sums.
  SizeIndex(std::int64_t count, SizeOf size_of, const Permutation& order = {}, const IndexCache& cache = {});

  // Stores the sums for a later SizeIndex with these arguments, unless it is stopped first.
  static void build_ahead(std::int64_t count, const SizeOf& size_of, const Permutation& order, const IndexCache& cache,
                          const std::stop_token& stop);

  std::int64_t total() const { return total_; }
  std::int64_t begin_of(std::int64_t item) const;  // item < count

  struct Place {
    std::int64_t item = 0, offset = 0;
  };
  Place find(std::int64_t position) const;  // position < total

 private:
  SizeOf size_of_;
  Permutation order_;
  IndexArray begins_;  // of items 0, 16, 32, ..., and then the total
  std::int64_t total_ = 0;
};

}  // namespace rhea
