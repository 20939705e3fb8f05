#include "rhea/data/loader/bin_packing.h"

#include <algorithm>
#include <bit>
#include <numeric>
#include <set>
#include <utility>

namespace rhea {

// The leaves of a tree of maxima, with root 1, are the rows' free space: the first row with enough is found on the way down.
PackedItems pack_first_fit(std::span<const std::int64_t> lengths, std::int64_t capacity) {
  const std::size_t leaves = std::bit_ceil(lengths.size());
  std::vector<std::int64_t> space(2 * leaves, capacity);
  PackedItems rows;
  for (std::size_t item = 0; item < lengths.size(); ++item) {
    std::size_t node = 1;
    while (node < leaves) {
      node = 2 * node + (space[2 * node] >= lengths[item] ? 0 : 1);
    }
    const std::size_t row = node - leaves;
    space[node] -= lengths[item];
    for (node /= 2; node > 0; node /= 2) {
      space[node] = std::max(space[2 * node], space[2 * node + 1]);
    }
    if (row == rows.size()) {
      rows.emplace_back();
    }
    rows[row].push_back(static_cast<std::int32_t>(item));
  }
  return rows;
}

PackedItems pack_best_fit(std::span<const std::int64_t> lengths, std::int64_t capacity) {
  std::vector<std::int32_t> order(lengths.size());
  std::iota(order.begin(), order.end(), 0);
  std::stable_sort(order.begin(), order.end(), [&](std::int32_t a, std::int32_t b) { return lengths[a] > lengths[b]; });
  PackedItems rows;
  std::set<std::pair<std::int64_t, std::size_t>> open;  // space and row
  for (const std::int32_t item : order) {
    auto best = open.lower_bound({lengths[item], 0});
    if (best == open.end()) {
      best = open.emplace(capacity, rows.size()).first;
      rows.emplace_back();
    }
    auto node = open.extract(best);
    rows[node.value().second].push_back(item);
    node.value().first -= lengths[item];
    if (node.value().first > 0) {
      open.insert(std::move(node));
    }
  }
  return rows;
}

PackedItems pack_greedy(std::span<const std::int64_t> lengths, std::int64_t capacity) {
  constexpr std::size_t kMostWaiting = 8;  // saved data positions depend on it
  PackedItems sequences;
  std::vector<std::int32_t> waiting;
  std::int32_t next = 0;
  while (next < std::ssize(lengths) || !waiting.empty()) {
    std::vector<std::int32_t>& sequence = sequences.emplace_back();
    std::int64_t space = capacity;
    const auto offer = [&](std::int32_t item) {
      if (lengths[item] > space) {
        waiting.push_back(item);
        return;
      }
      sequence.push_back(item);
      space -= lengths[item];
    };
    std::ranges::for_each(std::exchange(waiting, {}), offer);
    while (next < std::ssize(lengths) && waiting.size() < kMostWaiting) {
      offer(next++);
    }
  }
  return sequences;
}

}  // namespace rhea
