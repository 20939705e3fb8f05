// The order in which an epoch takes documents, and rows: shuffled without a list of it, in O(1) memory and time.
#pragma once

#include <cstdint>
#include <vector>

namespace rhea {

// A bijection of [0, n). An epoch's order of documents goes over the whole corpus: the documents of the other split keep their
// places and are skipped, so that ours need no list.
class Permutation {
 public:
  Permutation() = default;  // leaves everything in order
  // n >= 1. Each key gives its own order, the same on every machine.
  Permutation(std::uint64_t key, std::int64_t n);
  std::int64_t operator()(std::int64_t i) const;  // i < n
  std::uint64_t key() const { return key_; }

 private:
  friend class InversePermutation;
  std::uint64_t round_function(int round, std::uint64_t half) const;

  std::uint64_t key_ = 0, n_ = 0, half_mask_ = 0;
  int half_bits_ = 0;
};

// Undoes a permutation. For passes over all n numbers: a table of O(sqrt(n)) entries replaces the random number generator.
class InversePermutation {
 public:
  explicit InversePermutation(const Permutation& forward);
  std::int64_t operator()(std::int64_t number) const;  // number < n

 private:
  Permutation forward_;
  std::vector<std::uint32_t> round_functions_;  // [rounds, 2^half_bits]
};

}  // namespace rhea
