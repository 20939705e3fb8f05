// Bin packing of lengths into rows.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

namespace rhea {

// The numbers of the items in each row; the lengths of a row's items add up to at most the capacity.
using PackedItems = std::vector<std::vector<std::int32_t>>;

// Each item in turn goes into the first row with enough space. O(n log n).
// Every length lies between 1 and capacity, here and below.
PackedItems pack_first_fit(std::span<const std::int64_t> lengths, std::int64_t capacity);

// The longest item first, each into the row with the least space that is enough. O(n log n); of equal ones the earlier comes
// first. At most 11/9 of the fewest rows possible and 6/9 of a row more (best-fit decreasing).
PackedItems pack_best_fit(std::span<const std::int64_t> lengths, std::int64_t capacity);

// Fills one sequence after the other with the next items. A few that do not fit wait for a later sequence, so the items stay
// close to their order, and shuffled items give random samples. First fit would gather the short items in the first sequences.
// O(n).
PackedItems pack_greedy(std::span<const std::int64_t> lengths, std::int64_t capacity);

}  // namespace rhea
