// Tensor parallelism (Shoeybi et al. 2019) with sequence parallelism (Korthikanti et al. 2022) and loss parallelism.
//
// Inside an attention or feed-forward block, a rank has all tokens and some of the heads or hidden units. Between blocks it has
// some of the tokens. The embedding and the head are split by vocabulary, and no rank ever has all logits of a token.
#pragma once

#include <ATen/core/Tensor.h>

#include <cstdint>
#include <functional>
#include <map>
#include <vector>

namespace rhea {

class Model;
class ProcessGroup;
struct Parameter;

// Throws UsageError if the model cannot be split over so many ranks.
void check_tensor_parallel(const Model& model, int degree);

// Returns the parameters that are stored in slices, with the dimension that is split. Every rank stores the others in full.
std::map<const Parameter*, std::int64_t> tensor_parallel_dims(const Model& model);

// Sets the placements and adds the hooks. The group lives as long as the model.
void apply_tensor_parallel(Model& model, ProcessGroup& group);

// Returns what Model::replace_head_matmul() takes, so that ranks all-gather their logits instead of the head.
std::function<at::Tensor(const at::Tensor&)> gathering_head_matmul(const Model& model, ProcessGroup& group);

// Returns the shape of the hidden states of [batch, seq] tokens between two blocks.
std::vector<std::int64_t> hidden_shape(std::int64_t batch, std::int64_t seq, std::int64_t dim, int degree);

}  // namespace rhea
