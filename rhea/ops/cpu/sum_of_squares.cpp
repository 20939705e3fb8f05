#include "rhea/ops/cpu/sum_of_squares.h"

#include "rhea/ops/cpu/elements.h"

#include <array>
#include <numeric>

namespace rhea::ops::cpu {
namespace {

double square(float x) {
  return static_cast<double>(x) * x;
}

template <class T>
double sum_squares_in_lanes(const T* x, std::int64_t count) {
  constexpr std::int64_t kPartialSums = 16;
  std::array<double, kPartialSums> lanes{};
  std::int64_t i = 0;
  for (; i + kPartialSums <= count; i += kPartialSums) {
    for (std::int64_t lane = 0; lane < kPartialSums; ++lane) {
      lanes[lane] += square(x[i + lane]);
    }
  }
  for (; i < count; ++i) {
    lanes[0] += square(x[i]);
  }
  return std::accumulate(lanes.begin(), lanes.end(), 0.0);
}

}  // namespace

double sum_of_squares(const at::Tensor& values, std::int64_t first, std::int64_t count) {
  double sum = 0;
  with_element_type(values.scalar_type(),
                    [&]<class T>(T) { sum = sum_squares_in_lanes(values.const_data_ptr<T>() + first, count); });
  return sum;
}

}  // namespace rhea::ops::cpu
