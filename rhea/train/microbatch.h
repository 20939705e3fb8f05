// One forward and backward pass' worth of data on the device.
#pragma once

#include "rhea/data/loader/example_record.h"
#include "rhea/models/model.h"

#include <ATen/core/Tensor.h>

#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <vector>

namespace rhea {

struct Batch;
struct LabelWeights;
class ProcessGroup;

struct Microbatch {
  ModelInputs inputs;
  at::Tensor labels;                           // [batch, seq] int64, -100: not a target
  std::int64_t valid_labels = 0;               // how many are not -100
  std::int64_t left_out = 0;                   // tokens of the batch's rows that are not here, because no target needs them
  std::vector<std::uint64_t> row_hashes = {};  // of each row's tokens, all of them: what a row is known by, however it is cut
  std::vector<ExampleRecord> examples = {};
  at::Tensor example_of = {};                  // [batch, seq] int32 on the CPU: each label's index in `examples`; -1: padding
  std::shared_ptr<LabelWeights> weights = {};  // null without dataset.weight_column; see label_weights()

  std::int64_t num_computed() const { return labels.numel(); }
  // Whatever the rows are cut into, budgets count the same.
  std::int64_t num_tokens() const { return num_computed() + left_out; }
};

// Where the batch says where documents begin, attention and positions keep inside each. What comes after the last target of all
// rows is left out, because it changes nothing.
Microbatch to_microbatch(const Batch& batch, at::Device device);
std::vector<Microbatch> to_microbatches(std::span<const Batch> batches, at::Device device);

// Returns `value` of each label's example, as [batch, seq] fp32 on the labels' device, and 0 for padding.
at::Tensor per_label(const Microbatch& microbatch, const std::function<double(const ExampleRecord&)>& value);

// Returns dataset.weight_column in that form; undefined if it is not set. A loss must multiply each label's term by it, as
// cross_entropy() does: compute_gradients() divides by the dataset's mean weight, and rejects a loss that does not call this.
at::Tensor label_weights(const Microbatch& microbatch);

}  // namespace rhea
