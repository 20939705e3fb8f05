// One rank of two replicas that use ReplicaMesh directly, for replica_layouts_test.py. Arguments: the replica, a free port.

#include <ATen/ops/full.h>
#include <fmt/ranges.h>
#include <rhea/distributed/world.h>
#include <rhea/ft/replicas/replica_mesh.h>
#include <rhea/recipe.h>

using namespace rhea;

namespace {

void print_collectives(ProcessGroup& group) {
  const at::Tensor own = at::full({1}, group.rank(), at::kLong);
  const at::Tensor previous = at::full({1}, -1, at::kLong);
  Pending sent = group.send(own, (group.rank() + 1) % group.size(), /*tag=*/0);
  group.recv(previous, (group.rank() + group.size() - 1) % group.size(), /*tag=*/0).wait();
  sent.wait();
  const at::Tensor all = at::full({group.size()}, -1, at::kLong);
  group.all_to_all(all.split(1), own.repeat({group.size()}).split(1)).wait();
  fmt::print("rank {} of {}, sum {}, recv {}, all_to_all {}\n", group.rank(), group.size(),
             all_reduce(group, std::int64_t{1}, ReduceOp::kSum), previous.item<std::int64_t>(),
             std::span(all.const_data_ptr<std::int64_t>(), static_cast<std::size_t>(group.size())));
}

void run_rank(int replica, int port) {
  const World world({.device = "cpu"});
  const Mesh own(world.ranks(), {{std::string(kDataParallelReplicate), world.size()}});
  ReplicaMesh mesh(world, own);
  const ParallelGroups groups = mesh.groups();
  const MeetingPlace place{.store = {"127.0.0.1", port},
                           .prefix = "quorum",
                           .rank = (replica * world.size()) + world.rank(),
                           .size = 2 * world.size(),
                           .dims = mesh.dims(2),
                           .address = fmt::format("{}.{}", replica, world.rank()),
                           .gloo = {.addresses = {"127.0.0.1"}}};
  const auto store = open_store(place.store.host, port, place.rank, place.size, std::chrono::minutes(1));
  mesh.meet(meet_quorum(place, /*workers=*/std::nullopt, [] {}, /*stride=*/1, std::chrono::seconds(5)));
  fmt::print("met {}: {}\n", mesh.met()->ranks.size(), fmt::join(mesh.met()->addresses, " "));
  mesh.alone([&] { fmt::print("alone {}\n", groups.ranks.size()); });
  print_collectives(groups.ranks);
  print_collectives(groups.replicas);
  groups.ranks.barrier();
}

}  // namespace

int main(int argc, char** argv) {
  const std::span arguments(argv, static_cast<std::size_t>(argc));
  run_program([&] { run_rank(std::stoi(arguments[1]), std::stoi(arguments[2])); });
}
