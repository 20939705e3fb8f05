// A KV cache that many sequences share, one slot per token. Sequences have their own lengths, and may have slots in common.
#pragma once

#include "rhea/models/recurrent_state.h"
#include "rhea/ops/paged_attention.h"

#include <ATen/core/Tensor.h>

#include <cstdint>
#include <limits>
#include <map>
#include <span>
#include <vector>

namespace rhea {

class PagedKvCache {
 public:
  // By sequence id: the slot of each position, for cached tokens and for those of the next forward pass. The caller assigns them.
  using Sequences = std::span<const std::span<const std::int32_t>>;

  // No pool grows beyond `capacity` slots unless a pass names a higher one.
  explicit PagedKvCache(std::int64_t capacity = std::numeric_limits<std::int64_t>::max()) : capacity_(capacity) {}

  // Looks up the slots of the next forward pass. sequence_ids and positions are [1, tokens] int32, on the device of the model.
  // The slots must outlive that pass. Throws Error for a token without a slot.
  void begin_pass(Sequences sequences, const at::Tensor& sequence_ids, const at::Tensor& positions);

  // Stores a layer's keys and values [1, tokens, kv_heads, head_dim], then attends. Returns query's shape.
  // sinks [heads] (ops/sinks.h) may be undefined.
  at::Tensor attend(std::int64_t layer, const at::Tensor& query, const at::Tensor& key, const at::Tensor& value,
                    std::int64_t window, const at::Tensor& sinks = {});

  // Names the recurrent state of each sequence, for the next pass. The caller owns them.
  void use_states(std::vector<RecurrentState*> states) { states_ = std::move(states); }
  // Returns the states that the pass continues.
  std::vector<RecurrentSegment> advance_states();

  // Stores the tokens of this pass in place of keys and values. Returns each of its sequences from the beginning, with the number
  // of tokens that earlier passes have given.
  std::vector<std::pair<at::Tensor, std::int64_t>> whole_sequences(const at::Tensor& tokens);

  // Writes rows [tokens, ...] to the slots of this pass in `pool`, which grows as needed.
  void store(at::Tensor& pool, const at::Tensor& rows) const;

 private:
  std::int64_t capacity_;
  std::vector<at::Tensor> keys_, values_;  // per layer: [slots, kv_heads, head_dim]
  at::Tensor tokens_;                      // [slots]
  std::vector<ops::PagedSegment> segments_;
  std::vector<std::int64_t> written_;  // the slot of each token of the pass
  std::int64_t num_slots_ = 0;         // 1 + the largest slot so far
  std::vector<std::int32_t> sequence_of_segment_;
  std::vector<RecurrentState*> states_;
  // What a GPU gets once per pass.
  at::Tensor written_on_gpu_;
  std::map<std::int64_t, std::shared_ptr<ops::VarlenBatch>> layouts_;  // by window
};

}  // namespace rhea
