#include "rhea/ops/cpu/attention.h"

#include "rhea/ops/cpu/attention_kernels.h"
#include "rhea/ops/cpu/elements.h"
#include "rhea/ops/cpu/task_queue.h"
#include "rhea/ops/sinks.h"

#include <ATen/TensorOperators.h>
#include <ATen/ops/empty.h>

#include <algorithm>
#include <cmath>
#include <numbers>
#include <utility>
#include <vector>

namespace rhea::ops::cpu {
namespace {

template <class T>
HeadRows<T> rows_of(const at::Tensor& x, std::int64_t batch, std::int64_t head) {
  return {x.mutable_data_ptr<T>() + batch * x.stride(0) + head * x.stride(2), x.stride(1), x.stride(2)};
}

template <class T>
HeadRows<const T> rows_of_const(const at::Tensor& x, std::int64_t batch, std::int64_t head) {
  return {x.const_data_ptr<T>() + batch * x.stride(0) + head * x.stride(2), x.stride(1), x.stride(2)};
}

const std::int32_t* starts_of(const at::Tensor& document_starts, std::int64_t batch) {
  return document_starts.defined() ? document_starts.const_data_ptr<std::int32_t>() + batch * document_starts.size(1) : nullptr;
}

AttentionShape attention_shape(const at::Tensor& query, const at::Tensor& key) {
  return {.pairs = key.size(0) * key.size(2), .group = query.size(2) / key.size(2), .seq = key.size(1), .head_dim = key.size(3)};
}

std::int64_t attention_blocks(std::int64_t tokens, std::int64_t block) {
  return padded(tokens, block) / block;
}

// Returns how many equal tasks leave the threads little idle time in the last round.
std::int64_t enough_attention_tasks(std::int64_t threads) {
  return 3 * threads - 2;
}

class AttentionBuffers {
 public:
  struct Size {
    std::int64_t count, floats;
  };

  explicit AttentionBuffers(Size size)
      : memory_(at::empty({size.count * size.floats}, at::kFloat)),
        data_(memory_.mutable_data_ptr<float>()),
        floats_(size.floats) {}

  float* operator[](std::int64_t i) const { return data_ + i * floats_; }

 private:
  at::Tensor memory_;
  float* data_;
  std::int64_t floats_;
};

template <class T>
void forward(const at::Tensor& query, const at::Tensor& key, const at::Tensor& value, const at::Tensor& document_starts,
             const TreeMask& tree, const AttentionResult& result) {
  const AttentionShape shape = attention_shape(query, key);
  const std::int64_t workers = num_workers(), first_query = shape.seq - query.size(1);
  const bool is_split = shape.pairs < enough_attention_tasks(workers);
  const AttentionBuffers packed({is_split ? shape.pairs : workers, 2 * attention_head_floats(shape.seq, shape.head_dim)});
  const AttentionBuffers scratch({workers, attention_forward_scratch(shape.head_dim)});
  const auto run = [&](std::int64_t pair, const AttentionPart& part, int worker) {
    const std::int64_t batch = pair / key.size(2), kv_head = pair % key.size(2), head = kv_head * shape.group;
    cpu::attention_forward<T>({.seq = shape.seq,
                               .head_dim = shape.head_dim,
                               .group = shape.group,
                               .query = rows_of_const<T>(query, batch, head),
                               .key = rows_of_const<T>(key, batch, kv_head),
                               .value = rows_of_const<T>(value, batch, kv_head),
                               .output = rows_of<T>(result.output, batch, head),
                               .log_sum_exp = result.log_sum_exp.mutable_data_ptr<float>() + pair * shape.group * shape.seq,
                               .document_starts = starts_of(document_starts, batch),
                               .packed = packed[is_split ? pair : worker],
                               .tree = tree,
                               .first_query = first_query,
                               .sinks = result.sinks.defined() ? result.sinks.const_data_ptr<float>() + head : nullptr},
                              part, scratch[worker]);
  };
  if (!is_split) {
    run_tasks(shape.pairs, [&](std::int64_t pair, int worker) { run(pair, {}, worker); });
    return;
  }
  const std::int64_t chunks = attention_blocks(shape.seq, kChunk), blocks = attention_blocks(query.size(1), kBlock);
  const auto pack = [&](std::int64_t task, int worker) {
    run(task / chunks, {.kind = AttentionPart::Kind::kPack, .first = task % chunks * kChunk}, worker);
  };
  // Pair by pair, whose keys then stay in the cache. The last queries see the most keys, so they go first.
  const auto attend = [&](std::int64_t task, int worker) {
    const std::int64_t first = first_query + (blocks - 1 - task / shape.group % blocks) * kBlock;
    run(task / shape.group / blocks, {.kind = AttentionPart::Kind::kQueries, .first = first, .head = task % shape.group}, worker);
  };
  run_stages({{shape.pairs * chunks, pack}, {shape.pairs * blocks * shape.group, attend}});
}

// How the backward pass is cut into tasks: the coarsest way that has enough of them, since it needs the least memory.
struct AttentionSplit {
  enum class By { kPair, kHead, kTokens };

  By by;
  std::int64_t wave = 0;  // by tokens: so many blocks of each head's keys run at a time, which bounds the saved scores
  AttentionBuffers::Size scratch, packed, sums, saved;
};

AttentionSplit split_attention_backward(const AttentionShape& shape, std::int64_t threads) {
  const std::int64_t heads = shape.pairs * shape.group, enough = enough_attention_tasks(threads);
  AttentionSplit split{.by = AttentionSplit::By::kHead,
                       .scratch = {threads, attention_backward_scratch(shape.head_dim)},
                       .packed = {threads, attention_backward_packed(shape.seq, shape.head_dim)},
                       .sums = {heads, 2 * attention_head_floats(shape.seq, shape.head_dim)},
                       .saved = {0, 0}};
  if (shape.pairs >= enough) {
    split.by = AttentionSplit::By::kPair;
    split.sums.count = shape.group > 1 ? 2 * threads : threads;
  } else if (heads < enough && heads % threads != 0) {
    split.by = AttentionSplit::By::kTokens;
    split.wave = std::min(attention_blocks(enough, heads), attention_blocks(shape.seq, kKeyBlock));
    split.packed.count = heads;
    split.saved = {heads, split.wave * attention_backward_saved(shape.seq, shape.head_dim)};
  }
  return split;
}

// Each query head has its own sums for keys and values, and those of a group are added in the order of the heads.
template <class T>
class AttentionBackwardTasks {
 public:
  // `heads` has a problem without buffers for each query head of each sequence.
  AttentionBackwardTasks(const AttentionShape& shape, std::vector<AttentionBackward<T>> heads,
                         const std::array<at::Tensor, 3>& grads)
      : shape_(shape),
        heads_(std::move(heads)),
        grads_(grads),
        key_blocks_(attention_blocks(shape.seq, kKeyBlock)),
        split_(split_attention_backward(shape, num_workers())),
        scratch_(split_.scratch),
        packed_(split_.packed),
        sums_(split_.sums),
        saved_(split_.saved) {}

  void run() const {
    if (split_.by == AttentionSplit::By::kPair) {
      run_tasks(shape_.pairs, [this](std::int64_t pair, int worker) { run_pair(pair, worker); });
      return;
    }
    std::vector<Stage> stages =
        split_.by == AttentionSplit::By::kHead ? std::vector{stage_of({}, /*blocks=*/1, /*step=*/0)} : stages_by_tokens();
    stages.push_back({shape_.pairs * key_blocks_,
                      [this](std::int64_t task, int /*worker*/) { combine_heads(task / key_blocks_, task % key_blocks_); }});
    run_stages(stages);
  }

 private:
  void run_part(std::int64_t head, const AttentionPart& part, float* sums, int worker) const {
    AttentionBackward<T> problem = heads_[head];
    problem.key_value_sums = sums;
    problem.packed = packed_[split_.by == AttentionSplit::By::kTokens ? head : worker];
    cpu::attention_backward<T>(problem, part, scratch_[worker]);
  }

  void run_pair(std::int64_t pair, int worker) const {
    float* total = sums_[worker];
    run_part(pair * shape_.group, {}, total, worker);
    for (std::int64_t i = 1; i < shape_.group; ++i) {
      float* more = sums_[split_.scratch.count + worker];
      run_part(pair * shape_.group + i, {}, more, worker);
      attention_add_sums(more, split_.sums.floats, total);
    }
    for (std::int64_t block = 0; block < key_blocks_; ++block) {
      write_block(pair, block, total);
    }
  }

  // Returns a task for each head and each of `blocks` parts, which begin `step` tokens apart.
  [[nodiscard]] Stage stage_of(const AttentionPart& first_part, std::int64_t blocks, std::int64_t step) const {
    const auto run_task = [this, first_part, step](std::int64_t task, int worker) {
      const std::int64_t head = task % std::ssize(heads_);
      AttentionPart part = first_part;
      part.first += task / std::ssize(heads_) * step;
      part.saved = saved_[head];
      run_part(head, part, sums_[head], worker);
    };
    return {.tasks = std::ssize(heads_) * blocks, .run = run_task};
  }

  [[nodiscard]] std::vector<Stage> stages_by_tokens() const {
    std::vector<Stage> stages = {stage_of({.kind = AttentionPart::Kind::kPack}, key_blocks_, kKeyBlock)};
    for (std::int64_t block = 0; block < key_blocks_; block += split_.wave) {
      const std::int64_t blocks = std::min(split_.wave, key_blocks_ - block), first = block * kKeyBlock;
      AttentionPart part{
          .kind = AttentionPart::Kind::kKeys, .first = first, .first_saved = first, .end_saved = first + blocks * kKeyBlock};
      stages.push_back(stage_of(part, blocks, kKeyBlock));
      part.kind = AttentionPart::Kind::kQueries;
      stages.push_back(stage_of(part, attention_blocks(shape_.seq - first, kBlock), kBlock));
    }
    return stages;
  }

  void combine_heads(std::int64_t pair, std::int64_t block) const {
    const std::int64_t floats = split_.sums.floats / key_blocks_;
    float* total = sums_[pair * shape_.group];
    for (std::int64_t i = 1; i < shape_.group; ++i) {
      attention_add_sums(sums_[pair * shape_.group + i] + block * floats, floats, total + block * floats);
    }
    write_block(pair, block, total);
  }

  void write_block(std::int64_t pair, std::int64_t block, const float* sums) const {
    const std::int64_t batch = pair / grads_[1].size(2), kv_head = pair % grads_[1].size(2);
    attention_write_key_values<T>({.seq = shape_.seq,
                                   .head_dim = shape_.head_dim,
                                   .first = block * kKeyBlock,
                                   .sums = sums,
                                   .grad_key = rows_of<T>(grads_[1], batch, kv_head),
                                   .grad_value = rows_of<T>(grads_[2], batch, kv_head)});
  }

  AttentionShape shape_;
  std::vector<AttentionBackward<T>> heads_;
  std::array<at::Tensor, 3> grads_;
  std::int64_t key_blocks_;
  AttentionSplit split_;
  AttentionBuffers scratch_, packed_, sums_, saved_;
};

template <class T>
void backward(const at::Tensor& grad_output, const at::Tensor& query, const at::Tensor& key, const at::Tensor& value,
              const AttentionResult& result, const at::Tensor& document_starts, const TreeMask& tree, std::int64_t first_query,
              const std::array<at::Tensor, 3>& grads) {
  const AttentionShape shape = attention_shape(query, key);
  std::vector<AttentionBackward<T>> heads;
  for (std::int64_t i = 0; i < shape.pairs * shape.group; ++i) {
    const std::int64_t batch = i / query.size(2), head = i % query.size(2);
    heads.push_back({.seq = shape.seq,
                     .head_dim = shape.head_dim,
                     .query = rows_of_const<T>(query, batch, head),
                     .key = rows_of_const<T>(key, batch, head / shape.group),
                     .value = rows_of_const<T>(value, batch, head / shape.group),
                     .output = rows_of_const<T>(result.output, batch, head),
                     .grad_output = rows_of_const<T>(grad_output, batch, head),
                     .grad_query = rows_of<T>(grads[0], batch, head),
                     .log_sum_exp = result.log_sum_exp.const_data_ptr<float>() + i * shape.seq,
                     .document_starts = starts_of(document_starts, batch),
                     .tree = tree,
                     .first_query = first_query});
  }
  AttentionBackwardTasks<T>(shape, std::move(heads), grads).run();
}

}  // namespace

SoftmaxTotal total_with_sink(float largest, float sum, float sink) {
  const float score = sink * std::numbers::log2e_v<float>;
  const float top = std::max(largest, score);
  const float shrink = std::exp2(largest - top);
  const float total = (sum * shrink) + std::exp2(score - top);
  return {.inverse = shrink / total, .log_sum_exp = top + std::log2(total)};
}

AttentionResult attention_forward(const at::Tensor& query, const at::Tensor& key, const at::Tensor& value,
                                  const at::Tensor& document_starts, const TreeMask& tree, const at::Tensor& sinks) {
  const AttentionResult result{at::empty(query.sizes(), query.options()),
                               at::empty({query.size(0), query.size(2), key.size(1)}, query.options().dtype(at::kFloat)),
                               sinks.defined() ? kernel_input(sinks) : sinks};
  if (query.numel() > 0) {
    with_element_type(query.scalar_type(), [&]<class T>(T) { forward<T>(query, key, value, document_starts, tree, result); });
  }
  return result;
}

std::array<at::Tensor, 3> attention_backward(const at::Tensor& grad_output, const at::Tensor& query, const at::Tensor& key,
                                             const at::Tensor& value, const AttentionResult& result,
                                             const at::Tensor& document_starts, const TreeMask& tree, std::int64_t first_query) {
  const std::array<at::Tensor, 3> grads{at::empty(query.sizes(), query.options()), at::empty(key.sizes(), key.options()),
                                        at::empty(value.sizes(), value.options())};
  if (query.numel() > 0) {
    with_element_type(query.scalar_type(), [&]<class T>(T) {
      backward<T>(grad_output, query, key, value, result, document_starts, tree, first_query, grads);
    });
  }
  return grads;
}

at::Tensor gradient_of_sinks(const at::Tensor& grad_output, const AttentionResult& result) {
  if (!result.sinks.defined()) {
    return {};
  }
  const std::int64_t queries = result.output.size(1);
  const at::Tensor log_sum_exp = result.log_sum_exp.narrow(2, result.log_sum_exp.size(2) - queries, queries).transpose(1, 2);
  return sink_gradient((result.sinks - (log_sum_exp * std::numbers::ln2)).exp(), result.output, grad_output);
}

std::int64_t attention_backward_bytes(const AttentionShape& shape, int threads) {
  const AttentionSplit split = split_attention_backward(shape, threads);
  std::int64_t floats = 0;
  for (const AttentionBuffers::Size& size : {split.scratch, split.packed, split.sums, split.saved}) {
    floats += size.count * size.floats;
  }
  return floats * std::int64_t{sizeof(float)};
}

}  // namespace rhea::ops::cpu
