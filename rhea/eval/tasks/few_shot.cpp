#include "rhea/eval/tasks/few_shot.h"

#include "rhea/core/error.h"

#include <algorithm>
#include <bit>
#include <cmath>
#include <numeric>

namespace rhea {
namespace {

// A seed sequence that gives std::mt19937 the state of init_by_array({seed}) (Matsumoto and Nishimura 2002), as Python seeds it.
struct PythonSeed {
  using result_type = std::uint32_t;  // NOLINT(readability-identifier-naming): the standard's name
  std::uint32_t seed;

  template <class Iterator>
  void generate(Iterator state, Iterator end) const {
    const auto size = static_cast<std::uint32_t>(end - state);
    const auto spread = [&](std::uint32_t i) { return static_cast<std::uint32_t>(state[i - 1] ^ (state[i - 1] >> 30U)); };
    state[0] = 19650218U;
    for (std::uint32_t i = 1; i < size; ++i) {
      state[i] = 1812433253U * spread(i) + i;
    }
    for (std::uint32_t round = 0; round < 2 * size - 1; ++round) {
      const std::uint32_t i = round % (size - 1) + 1;
      state[i] = round < size ? (state[i] ^ (spread(i) * 1664525U)) + seed : (state[i] ^ (spread(i) * 1566083941U)) - i;
      state[0] = i == size - 1 ? state[i] : state[0];
    }
    state[0] = 0x80000000U;
  }
};

std::mt19937 python_generator(std::uint32_t seed) {
  PythonSeed sequence{seed};
  return std::mt19937(sequence);
}

}  // namespace

FewShotSampler::FewShotSampler(std::int64_t pool, std::int64_t count, bool is_random)
    : pool_(pool), count_(count), is_random_(is_random), generator_(python_generator(1234)) {}

std::int64_t FewShotSampler::below(std::int64_t limit) {
  const auto shift = static_cast<unsigned>(std::countl_zero(static_cast<std::uint32_t>(limit)));
  for (;;) {
    if (const auto drawn = static_cast<std::int64_t>(generator_() >> shift); drawn < limit) {
      return drawn;
    }
  }
}

// Python shuffles a small pool partially, and rejects repeats in a large one.
std::vector<std::int64_t> FewShotSampler::sample(std::int64_t pool, std::int64_t count) {
  if (count > pool) {
    fail_usage("task.few_shot = {}: there are too few other examples to draw from", count_);
  }
  const double small = 21 + (count > 5 ? std::pow(4, std::ceil(std::log(3.0 * static_cast<double>(count)) / std::log(4))) : 0);
  std::vector<std::int64_t> drawn, remaining(static_cast<double>(pool) <= small ? pool : 0);
  std::iota(remaining.begin(), remaining.end(), 0);
  while (std::ssize(drawn) < count) {
    if (!is_random_) {
      drawn.push_back(std::ssize(drawn));
    } else if (!remaining.empty()) {
      drawn.push_back(std::exchange(remaining[below(std::ssize(remaining))], std::int64_t{remaining.back()}));
      remaining.pop_back();
    } else if (const std::int64_t index = below(pool); std::ranges::count(drawn, index) == 0) {
      drawn.push_back(index);
    }
  }
  return drawn;
}

std::vector<std::int64_t> FewShotSampler::next(const std::function<bool(std::int64_t)>& is_same) {
  if (count_ == 0) {
    return sample(pool_, count_);
  }
  std::vector<std::int64_t> drawn = sample(pool_, count_ + 1);
  std::erase_if(drawn, is_same);
  if (std::ssize(drawn) >= count_) {
    drawn.resize(count_);
    return drawn;
  }
  std::vector<std::int64_t> others(pool_);
  std::iota(others.begin(), others.end(), 0);
  std::erase_if(others, is_same);
  drawn = sample(std::ssize(others), count_);
  std::ranges::transform(drawn, drawn.begin(), [&others](std::int64_t i) { return others[i]; });
  return drawn;
}

std::vector<std::int64_t> FewShotSampler::next_from_other(const std::function<bool(std::int64_t)>& is_same) {
  std::vector<std::int64_t> drawn = sample(pool_, count_);
  std::erase_if(drawn, is_same);
  for (std::int64_t other = 0; std::ssize(drawn) < count_; ++other) {
    if (other == pool_) {
      fail_usage("task.few_shot = {}: there are too few other examples to draw from", count_);
    }
    if (!is_same(other) && std::ranges::count(drawn, other) == 0) {
      drawn.push_back(other);
    }
  }
  return drawn;
}

}  // namespace rhea
