#include "rhea/ops/cpu/attention.h"

#include "rhea/ops/cpu/attention_kernels.h"
#include "rhea/ops/cpu/elements.h"

#include <ATen/Parallel.h>
#include <ATen/ops/empty.h>

#include <hwy/aligned_allocator.h>
#include <algorithm>
#include <atomic>
#include <functional>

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

// run(i, scratch) for each of `count` tasks, with scratch of `floats` floats.
template <class Run>
void for_each_task(std::int64_t count, std::int64_t floats, const Run& run) {
  std::atomic<std::int64_t> next = 0;  // balances threads that start late or are slowed
  at::parallel_for(0, count, 1, [&](std::int64_t /*begin*/, std::int64_t /*end*/) {
    const auto scratch = hwy::AllocateAligned<float>(floats);
    if (!scratch) {
      throw std::bad_alloc();
    }
    for (std::int64_t i = next++; i < count; i = next++) {
      run(i, scratch.get());
    }
  });
}

// Into how many parts the work on each of `pairs` (a row and a key-value head) is cut, so that no thread is long without any.
// Results do not depend on it.
std::int64_t num_parts(std::int64_t pairs, std::int64_t most) {
  const std::int64_t wanted = 2 * at::get_num_threads();
  return pairs >= wanted ? 1 : std::clamp<std::int64_t>((wanted + pairs - 1) / pairs, 1, most);
}

template <class T>
void forward(const at::Tensor& query, const at::Tensor& key, const at::Tensor& value, const at::Tensor& document_starts,
             const TreeMask& tree, const AttentionResult& result) {
  const std::int64_t seq = key.size(1), heads = query.size(2), head_dim = query.size(3), kv_heads = key.size(2),
                     group = heads / kv_heads, pairs = query.size(0) * kv_heads;
  // Each part packs keys and values for itself, which eight blocks of queries pay for.
  constexpr std::int64_t kBlocksThatPay = 8;
  const std::int64_t parts = num_parts(pairs, std::max<std::int64_t>(1, group * query.size(1) / (kBlock * kBlocksThatPay)));
  float* log_sum_exp = result.log_sum_exp.data_ptr<float>();
  for_each_task(pairs * parts, attention_forward_scratch(seq, head_dim), [&](std::int64_t task, float* scratch) {
    const std::int64_t batch = task / parts / kv_heads, kv_head = task / parts % kv_heads, head = kv_head * group;
    cpu::attention_forward<T>({.seq = seq,
                               .head_dim = head_dim,
                               .group = group,
                               .query = rows_of_const<T>(query, batch, head),
                               .key = rows_of_const<T>(key, batch, kv_head),
                               .value = rows_of_const<T>(value, batch, kv_head),
                               .output = rows_of<T>(result.output, batch, head),
                               .log_sum_exp = log_sum_exp + (batch * heads + head) * seq,
                               .document_starts = starts_of(document_starts, batch),
                               .part = task % parts,
                               .parts = parts,
                               .tree = tree,
                               .first_query = seq - query.size(1)},
                              scratch);
  });
}

// Query heads that share a key-value head are done one after the other by one thread, or, where there are more threads, each as
// a task of its own, with sums of its own for key and value, which are added up in the same order.
template <class T>
void backward(const at::Tensor& grad_output, const at::Tensor& query, const at::Tensor& key, const at::Tensor& value,
              const AttentionResult& result, const at::Tensor& document_starts, const TreeMask& tree, std::int64_t first_query,
              const std::array<at::Tensor, 3>& grads) {
  const std::int64_t seq = query.size(1), heads = query.size(2), head_dim = query.size(3), kv_heads = key.size(2),
                     group = heads / kv_heads, pairs = query.size(0) * kv_heads;
  const std::int64_t tasks_a_pair = num_parts(pairs, group) == 1 ? 1 : group, heads_a_task = group / tasks_a_pair;
  const std::int64_t num_sums = attention_key_value_sums(seq, head_dim);
  const at::Tensor sums = at::empty({tasks_a_pair == 1 ? 0 : pairs * group, num_sums}, query.options().dtype(at::kFloat));
  const float* log_sum_exp = result.log_sum_exp.const_data_ptr<float>();

  const auto write_key_values = [&](std::int64_t pair, const float* pair_sums) {
    const std::int64_t batch = pair / kv_heads, kv_head = pair % kv_heads;
    cpu::attention_write_key_values<T>({.seq = seq,
                                        .head_dim = head_dim,
                                        .sums = pair_sums,
                                        .grad_key = rows_of<T>(grads[1], batch, kv_head),
                                        .grad_value = rows_of<T>(grads[2], batch, kv_head)});
  };
  const std::int64_t scratch_floats = attention_backward_scratch(seq, head_dim, heads_a_task);
  for_each_task(pairs * tasks_a_pair, scratch_floats + num_sums, [&](std::int64_t task, float* scratch) {
    const std::int64_t pair = task / tasks_a_pair, batch = pair / kv_heads, kv_head = pair % kv_heads;
    const std::int64_t head = kv_head * group + task % tasks_a_pair * heads_a_task;
    float* task_sums = tasks_a_pair == 1 ? scratch + scratch_floats : sums.mutable_data_ptr<float>() + task * num_sums;
    cpu::attention_backward<T>({.seq = seq,
                                .head_dim = head_dim,
                                .group = heads_a_task,
                                .query = rows_of_const<T>(query, batch, head),
                                .key = rows_of_const<T>(key, batch, kv_head),
                                .value = rows_of_const<T>(value, batch, kv_head),
                                .output = rows_of_const<T>(result.output, batch, head),
                                .grad_output = rows_of_const<T>(grad_output, batch, head),
                                .grad_query = rows_of<T>(grads[0], batch, head),
                                .key_value_sums = task_sums,
                                .log_sum_exp = log_sum_exp + (batch * heads + head) * seq,
                                .document_starts = starts_of(document_starts, batch),
                                .tree = tree,
                                .first_query = first_query},
                               scratch);
    if (tasks_a_pair == 1) {
      write_key_values(pair, task_sums);
    }
  });
  if (tasks_a_pair == 1) {
    return;
  }
  at::parallel_for(0, pairs, 1, [&](std::int64_t begin, std::int64_t end) {
    for (std::int64_t pair = begin; pair < end; ++pair) {
      float* total = sums.mutable_data_ptr<float>() + pair * group * num_sums;
      for (std::int64_t i = 1; i < group; ++i) {
        const float* more = total + i * num_sums;
        std::transform(total, total + num_sums, more, total, std::plus<>());
      }
      write_key_values(pair, total);
    }
  });
}

}  // namespace

AttentionResult attention_forward(const at::Tensor& query, const at::Tensor& key, const at::Tensor& value,
                                  const at::Tensor& document_starts, const TreeMask& tree) {
  const AttentionResult result{at::empty(query.sizes(), query.options()),
                               at::empty({query.size(0), query.size(2), key.size(1)}, query.options().dtype(at::kFloat))};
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

}  // namespace rhea::ops::cpu
