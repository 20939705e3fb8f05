// The ranks as a grid with named dimensions, one for each way of sharing the work. Along a dimension, a rank talks to those that
// differ from it in that coordinate only.
#pragma once

#include "rhea/distributed/process_group.h"

#include <initializer_list>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace rhea {

class Ranks;
class World;

struct MeshDim {
  std::string name;  // "dp_replicate"
  int size = 1;
};

class Mesh {
 public:
  // The last dimension varies fastest. Throws UsageError when the product of the sizes is not the number of ranks.
  Mesh(const Ranks& ranks, std::vector<MeshDim> dims);

  // A dimension that was not given has one rank.
  int size(std::string_view name) const { return find(name) ? find(name)->dim.size : 1; }
  int rank(std::string_view name) const { return find(name) ? find(name)->coordinate : 0; }  // this rank's
  ProcessGroup& group(std::string_view name) const;
  // Returns the ranks that differ from this one only in these dimensions, in the order of the world. The group is made at the
  // first call, which all its ranks must make.
  ProcessGroup& flattened_group(std::initializer_list<std::string_view> names) const;

 private:
  struct Axis {
    MeshDim dim;
    int coordinate;
    int stride;
  };
  const Axis* find(std::string_view name) const;  // null: not given

  std::shared_ptr<const Ranks> ranks_;
  std::vector<Axis> axes_;
  mutable std::map<std::string, std::shared_ptr<ProcessGroup>> groups_;
};

// Into how many parts the global batch is split, and which one is this rank's. By default the two data-parallel dimensions
// decide; a caller with another rule passes its own numbers instead.
struct BatchDimInfo {
  int size = 1;
  int rank = 0;
};
BatchDimInfo batch_dim_info(const Mesh& mesh);

// Ranks along the first have copies of the same weights, those along the second have parts of one copy.
inline constexpr std::string_view kDataParallelReplicate = "dp_replicate", kDataParallelShard = "dp_shard";
// Ranks along these work on the same microbatches.
inline constexpr std::string_view kPipelineParallel = "pp", kContextParallel = "cp", kTensorParallel = "tp";
// Ranks along this one shard the weights as those of kDataParallelShard do, but have different experts.
inline constexpr std::string_view kExpertParallel = "ep";

}  // namespace rhea
