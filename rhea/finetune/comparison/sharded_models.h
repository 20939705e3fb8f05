// The models of `rhea eval`, if they are sharded over its ranks (eval.weights).
#pragma once

#include "rhea/config/eval_config.h"
#include "rhea/distributed/process_group.h"
#include "rhea/pretrained/pretrained.h"

#include <map>
#include <memory>
#include <span>
#include <string_view>
#include <vector>

namespace rhea {

class World;
struct Candidate;

// All are loaded at once, because rank 0 alone decides which of them its checks run.
class ShardedModels {
 public:
  // A collective. It loads nothing if each rank can have the largest model whole.
  ShardedModels(const EvalConfig& config, std::span<const Candidate> candidates, const World& world, std::string_view dtype);

  [[nodiscard]] bool is_used() const { return !models_.empty(); }
  [[nodiscard]] Model* find(const Pretrained& source) const;  // null: none has its weights
  [[nodiscard]] std::vector<Model*> all() const;
  // Shards a model that is on the host in the same way. It keeps no second copy of the shards of `owner`.
  void shard(Model& model, const Model* owner = nullptr) const;

 private:
  const World* world_;
  std::span<const Candidate> candidates_;
  std::shared_ptr<ProcessGroup> this_rank_ = single_rank_group();
  std::map<std::size_t, std::unique_ptr<Model>> models_;
};

}  // namespace rhea
