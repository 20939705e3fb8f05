// Draws few-shot examples as lm-eval does, which takes Python's random.Random(1234).sample().
#pragma once

#include <cstdint>
#include <functional>
#include <random>
#include <vector>

namespace rhea {

class FewShotSampler {
 public:
  // Draws `count` of `pool` examples per call; the first ones unless is_random.
  FewShotSampler(std::int64_t pool, std::int64_t count, bool is_random);

  // Returns the next draw from a pool that has the evaluated record. is_same must recognize it and its duplicates. Throws
  // UsageError if the pool is too small.
  std::vector<std::int64_t> next(const std::function<bool(std::int64_t)>& is_same);

  // Returns the next draw from another dataset than the evaluated one. Examples that are the same nevertheless are replaced with
  // the first ones that are not, which leaves later draws as they are.
  std::vector<std::int64_t> next_from_other(const std::function<bool(std::int64_t)>& is_same);

 private:
  std::int64_t below(std::int64_t limit);
  std::vector<std::int64_t> sample(std::int64_t pool, std::int64_t count);

  std::int64_t pool_, count_;
  bool is_random_;
  std::mt19937 generator_;
};

}  // namespace rhea
