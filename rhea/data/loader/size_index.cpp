#include "rhea/data/loader/size_index.h"

#include "rhea/core/stop_signal.h"

#include <algorithm>
#include <numeric>
#include <ranges>
#include <utility>

namespace rhea {
namespace {

constexpr std::int64_t kStride = 16;
constexpr std::string_view kOffsetsName = "offsets";

// Asks for the sizes in ascending order, so that a mapped file is read front to back.
std::vector<std::int64_t> sum_sizes(std::int64_t count, const SizeIndex::SizeOf& size_of, const Permutation& order,
                                    const std::stop_token& stop) {
  const InversePermutation item_of(order);
  std::vector<std::int64_t> sums(((count + kStride - 1) / kStride) + 1);
  for (std::int64_t number = 0; number < count; ++number) {
    if (stop.stop_requested()) {
      throw Stopped("the index is no longer needed");
    }
    sums[(item_of(number) / kStride) + 1] += size_of(number);
  }
  std::partial_sum(sums.begin(), sums.end(), sums.begin());
  return sums;
}

IndexCache with_order(const IndexCache& cache, const Permutation& order) {
  return cache.with(fmt::format("order {:x}", order.key()));
}

}  // namespace

SizeIndex::SizeIndex(std::int64_t count, SizeOf size_of, const Permutation& order, const IndexCache& cache)
    : size_of_(std::move(size_of)), order_(order) {
  begins_ = with_order(cache, order).array(kOffsetsName, [&] { return sum_sizes(count, size_of_, order, {}); });
  total_ = begins_[begins_.size() - 1];
}

void SizeIndex::build_ahead(std::int64_t count, const SizeOf& size_of, const Permutation& order, const IndexCache& cache,
                            const std::stop_token& stop) {
  with_order(cache, order).build_ahead(kOffsetsName, [&] { return sum_sizes(count, size_of, order, stop); });
}

std::int64_t SizeIndex::begin_of(std::int64_t item) const {
  std::int64_t begin = begins_[item / kStride];
  for (std::int64_t before = item / kStride * kStride; before < item; ++before) {
    begin += size_of_(order_(before));
  }
  return begin;
}

SizeIndex::Place SizeIndex::find(std::int64_t position) const {
  const auto strides = std::views::iota(std::int64_t{0}, begins_.size());
  const std::int64_t stride = *std::ranges::partition_point(strides, [&](std::int64_t i) { return begins_[i] <= position; }) - 1;
  Place place = {stride * kStride, position - begins_[stride]};
  for (std::int64_t size = size_of_(order_(place.item)); place.offset >= size; size = size_of_(order_(place.item))) {
    place.offset -= size;
    ++place.item;
  }
  return place;
}

}  // namespace rhea
