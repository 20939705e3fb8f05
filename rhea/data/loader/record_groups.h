#pragma once

#include <cstddef>
#include <numeric>
#include <vector>

namespace rhea {

// A union-find structure.
class RecordGroups {
 public:
  explicit RecordGroups(std::size_t records) : parents_(records) { std::iota(parents_.begin(), parents_.end(), 0); }

  void join(std::size_t a, std::size_t b) { parents_[root(a)] = root(b); }

  std::vector<std::vector<std::size_t>> members_by_root() {
    std::vector<std::vector<std::size_t>> members(parents_.size());
    for (std::size_t record = 0; record < parents_.size(); ++record) {
      members[root(record)].push_back(record);
    }
    return members;
  }

 private:
  std::size_t root(std::size_t record) {
    while (parents_[record] != record) {
      parents_[record] = parents_[parents_[record]];
      record = parents_[record];
    }
    return record;
  }

  std::vector<std::size_t> parents_;
};

}  // namespace rhea
