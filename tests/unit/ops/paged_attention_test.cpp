#include "rhea/ops/paged_attention.h"

#include "compare.h"
#include "rhea/ops/reference.h"
#include "simulated_team.h"

#include <ATen/ops/arange.h>
#include <gtest/gtest.h>

#include <numeric>

namespace rhea::ops {
namespace {

// The cache holds the tokens in reverse order.
class ReversedCache {
 public:
  static constexpr std::int64_t kTokens = 300;

  ReversedCache(std::int64_t group, std::int64_t head_dim, at::ScalarType dtype)
      : query_(random_tensor({1, kTokens, 2 * group, head_dim}, 1, dtype)),
        key_(random_tensor({1, kTokens, 2, head_dim}, 2, dtype)),
        value_(random_tensor({1, kTokens, 2, head_dim}, 3, dtype)),
        slots_(kTokens) {
    std::iota(slots_.rbegin(), slots_.rend(), 0);
  }

  [[nodiscard]] at::Tensor attend(std::int64_t begin, std::int64_t end, std::int64_t window) const {
    const PagedSegment segment{.first_query = 0, .queries = end - begin, .slots = std::span(slots_).first(end)};
    return paged_attention(query_[0].slice(0, begin, end), key_[0].flip(0), value_[0].flip(0), {&segment, 1}, window);
  }

  [[nodiscard]] at::Tensor exact(std::int64_t window) const {
    const at::Tensor starts = at::arange(kTokens, at::kInt).sub(window > 0 ? window - 1 : kTokens).clamp_min(0).unsqueeze(0);
    return reference::causal_attention(query_.to(at::kDouble), key_.to(at::kDouble), value_.to(at::kDouble), starts)[0];
  }

 private:
  at::Tensor query_;
  at::Tensor key_;
  at::Tensor value_;
  std::vector<std::int32_t> slots_;
};

void expect_segments_agree(const ReversedCache& cache, std::int64_t window) {
  const at::Tensor exact = cache.exact(window);
  on_each_instruction_set([&] {
    const at::Tensor prefilled = cache.attend(0, ReversedCache::kTokens, window);
    const bool is_float = prefilled.scalar_type() == at::kFloat;
    for (const auto& [begin, end] : {std::pair(0, 1), {3, 20}, {120, 132}, {128, 129}, {299, 300}, {201, 290}}) {
      const cpu::SimulatedTeam team(1 + (begin % 7));
      const at::Tensor decoded = cache.attend(begin, end, window);
      EXPECT_LE(relative_error(decoded, exact.slice(0, begin, end)), 3 * (is_float ? kFloatTolerance : kBFloat16Tolerance));
      EXPECT_TRUE(!is_float || decoded.equal(prefilled.slice(0, begin, end))) << begin << ", window " << window;
    }
  });
}

TEST(PagedAttention, DecodesToTheBitsOfAPrefill) {
  for (const std::int64_t window : {0, 5, 140}) {
    expect_segments_agree(ReversedCache(1, 16, at::kFloat), window);
    expect_segments_agree(ReversedCache(7, 80, at::kFloat), window);
    expect_segments_agree(ReversedCache(3, 64, at::kBFloat16), window);
  }
}

}  // namespace
}  // namespace rhea::ops
