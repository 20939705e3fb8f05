#include "rhea/distributed/rendezvous.h"

#include <fmt/ranges.h>
#include <torch/csrc/distributed/c10d/Store.hpp>

#include <vector>

namespace rhea {

void meet(c10d::Store& store, const std::string& name, int size, std::chrono::seconds timeout) {
  if (store.add(name + "/arrived", 1) == size) {
    store.set(name + "/all_arrived", std::vector<std::uint8_t>{1});
  }
  store.wait({name + "/all_arrived"}, timeout);
}

std::string first_report(c10d::Store& store, const std::string& name, const std::string& text, int rank, int size,
                         std::chrono::seconds timeout) {
  if (!text.empty() && store.add(name + "/reports", 1) == 1) {
    store.set(name + "/report", text);
  }
  meet(store, name, size, timeout);
  std::string report = store.add(name + "/reports", 0) == 0 ? "" : store.get_to_str(name + "/report");
  // This report or an earlier one may end the job, and rank 0 serves the store: it stays until all have read it.
  if (store.add(name + "/readers", 1) == size) {
    store.set(name + "/all_read", std::vector<std::uint8_t>{1});
  }
  if (rank == 0) {
    store.wait({name + "/all_read"}, timeout);
  }
  return report;
}

int count_ranks_on_same_cores(c10d::Store& store, const std::string& host, const std::set<int>& cpus, int size,
                              std::chrono::seconds timeout) {
  const std::string key = fmt::format("cores/{}/{}", host, fmt::join(cpus, ","));
  store.add(key, 1);
  meet(store, "cores", size, timeout);
  return static_cast<int>(store.add(key, 0));
}

}  // namespace rhea
