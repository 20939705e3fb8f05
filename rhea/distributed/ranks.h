// Ranks that have met at a store, and the groups that they form.
#pragma once

#include "rhea/distributed/gloo.h"
#include "rhea/distributed/process_group.h"

#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace rhea {

// The first thing that ranks do together. Throws Error when the others do not connect within `to_meet`.
std::shared_ptr<PeerWatch> connect_peer_watch(c10d::Store& store, int rank, int size, const GlooOptions& gloo,
                                              std::chrono::seconds to_meet);

class Ranks {
 public:
  Ranks();  // this one alone
  // All of them together, each with its number. A null `gloo.watch` is made here. Throws Error when the others do not come within
  // `to_meet`. With `native`, tensors on that device use native collectives (native_group.h): NCCL's on a GPU, else Gloo's.
  Ranks(std::shared_ptr<c10d::Store> store, int rank, int size, GlooOptions gloo, std::chrono::seconds to_meet,
        std::optional<at::Device> native = std::nullopt);

  int rank() const { return all_->rank(); }
  int size() const { return all_->size(); }
  ProcessGroup& group() const { return *all_; }                 // of all
  const PeerWatch* watch() const { return gloo_.watch.get(); }  // null: this one is alone

  // A group of some of them. Each rank passes the members of its own group; `name` is unique to the group.
  std::shared_ptr<ProcessGroup> subgroup(const std::string& name, const std::vector<int>& members) const;

  // A group of all for another thread than the one that trains. Its all_gather() and reduce_scatter() have no timeout: one of the
  // ranks may be writing.
  std::shared_ptr<ProcessGroup> background_group(const std::string& name) const;

 private:
  std::shared_ptr<ProcessGroup> make_group(const std::string& name, int rank, int size) const;

  std::shared_ptr<c10d::Store> store_;
  GlooOptions gloo_;
  std::shared_ptr<ProcessGroup> all_;
  std::optional<at::Device> native_;
};

}  // namespace rhea
