#include "rhea/train/run/first_rank.h"

#include "rhea/distributed/world.h"

#include <ATen/ops/empty.h>
#include <fmt/ranges.h>

#include <iterator>
#include <sstream>

namespace rhea {

std::string on_first_rank(const World& world, const std::function<std::string()>& work) {
  const std::string text = world.rank() == 0 ? work() : "";
  world.wait_for_all();
  const std::int64_t length = all_reduce(world.group(), static_cast<std::int64_t>(text.size()), ReduceOp::kMax);
  if (length == 0) {
    return {};
  }
  at::Tensor bytes = at::empty({length}, at::kByte);
  text.copy(static_cast<char*>(bytes.mutable_data_ptr()), text.size());
  world.group().broadcast(bytes, /*root=*/0);
  return {static_cast<const char*>(bytes.const_data_ptr()), bytes.nbytes()};
}

bool is_true_on_first_rank(const World& world, const std::function<bool()>& condition) {
  const std::int64_t own = world.rank() == 0 && condition() ? 1 : 0;
  world.wait_for_all();
  return all_reduce(world.group(), own, ReduceOp::kMax) > 0;
}

std::vector<std::int64_t> steps_on_first_rank(const World& world, ListSteps list, const std::filesystem::path& folder) {
  std::istringstream text(on_first_rank(world, [&] { return fmt::format("{}", fmt::join(list(folder), " ")); }));
  return {std::istream_iterator<std::int64_t>(text), {}};
}

}  // namespace rhea
