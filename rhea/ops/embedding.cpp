#include "rhea/ops/embedding.h"

#include "rhea/core/error.h"
#include "rhea/ops/cpu/elements.h"
#include "rhea/ops/cpu/task_queue.h"
#include "rhea/ops/device/host_copy.h"
#include "rhea/ops/gemm.h"
#include "rhea/ops/gradient.h"

#include <ATen/ops/_unique2.h>
#include <ATen/ops/aminmax.h>
#include <ATen/ops/embedding_dense_backward.h>
#include <ATen/ops/zeros.h>

#include <numeric>

namespace rhea::ops {
namespace {

void check_tokens(const at::Tensor& tokens, std::int64_t vocab) {
  if (tokens.numel() == 0) {
    return;
  }
  const auto [low, high] = at::aminmax(on_host(tokens));
  for (const std::int64_t token : {low.item<std::int64_t>(), high.item<std::int64_t>()}) {
    if (token < 0 || token >= vocab) {
      fail("embedding: token {} is not in the vocabulary of size {}; was the text encoded with this model's tokenizer?", token,
           vocab);
    }
  }
}

// The indices of each token id, in order: index[first[id]] .. index[first[id + 1] - 1].
struct Occurrences {
  std::vector<std::int64_t> first, index;
};

Occurrences counting_sort(const at::Tensor& ids, std::int64_t vocab) {
  const std::int64_t count = ids.numel();
  const std::int64_t* id = ids.const_data_ptr<std::int64_t>();
  Occurrences sorted{std::vector<std::int64_t>(vocab + 1), std::vector<std::int64_t>(count)};
  for (std::int64_t i = 0; i < count; ++i) {
    ++sorted.first[id[i] + 1];
  }
  std::partial_sum(sorted.first.begin(), sorted.first.end(), sorted.first.begin());
  std::vector<std::int64_t> next = sorted.first;
  for (std::int64_t i = 0; i < count; ++i) {
    sorted.index[next[id[i]]++] = i;
  }
  return sorted;
}

// Each row of the table is summed by one thread in the order of the tokens.
template <class T>
void sum_rows(const at::Tensor& grad, const at::Tensor& ids, const at::Tensor& table) {
  const std::int64_t vocab = table.size(0), dim = table.size(1);
  const Occurrences tokens = counting_sort(ids, vocab);
  const T* rows = grad.const_data_ptr<T>();
  float* sums = table.mutable_data_ptr<float>();
  cpu::run_ranges(vocab, 64, [&](std::int64_t begin, std::int64_t end) {
    for (std::int64_t id = begin; id < end; ++id) {
      float* sum = sums + id * dim;
      for (std::int64_t at = tokens.first[id]; at < tokens.first[id + 1]; ++at) {
        const T* row = rows + tokens.index[at] * dim;
        for (std::int64_t i = 0; i < dim; ++i) {
          sum[i] += static_cast<float>(row[i]);
        }
      }
    }
  });
}

// Distinct tokens first, so that no two rows are added to the same one: the order of the sums is fixed.
void add_rows_by_aten(const at::Tensor& rows, const at::Tensor& ids, const at::Tensor& table) {
  const auto [distinct, place, counts] = at::_unique2(on_host(ids), /*sorted=*/true, /*return_inverse=*/true);
  const std::int64_t padding = -1;
  const at::Tensor sums = at::embedding_dense_backward(rows, to_device(place, ids.device()), distinct.size(0), padding, false);
  const at::Tensor index = to_device(distinct, ids.device());
  if (table.scalar_type() == at::kFloat) {
    table.index_add_(0, index, sums);
  } else {
    table.index_copy_(0, index, sums.add_(table.index_select(0, index)).to(table.scalar_type()));
  }
}

// Adds to the table, which is contiguous, and fp32 or bf16.
void add_rows(const at::Tensor& grad, const at::Tensor& ids, const at::Tensor& table) {
  const at::Tensor rows = grad.reshape({-1, grad.size(-1)}).contiguous();
  if (!cpu::has_kernels_for(rows) || table.scalar_type() != at::kFloat) {
    add_rows_by_aten(rows.to(at::kFloat), ids, table);
  } else {
    cpu::with_element_type(rows.scalar_type(), [&]<class T>(T) { sum_rows<T>(rows, ids, table); });
  }
}

at::Tensor backward(const at::Tensor& grad, const at::Tensor& ids, std::int64_t vocab, at::ScalarType dtype) {
  const WorkScope scope(Work::kEmbedding, [&] {
    const double table = static_cast<double>(vocab * grad.size(-1)) * sizeof(float);
    return WorkAmount{.bytes = bytes_of(grad, 1).bytes + table};
  });
  at::Tensor table = at::zeros({vocab, grad.size(-1)}, grad.options().dtype(dtype));
  add_rows(grad, ids, table);
  return table;
}

at::Tensor tied_backward(const at::Tensor& grad, const at::Tensor& grad_head, const at::Tensor& ids) {
  const WorkScope scope(Work::kEmbedding, [&] { return bytes_of(grad, 3); });
  // Somebody else may hold it: a hook, or whoever called backward with it.
  const bool is_ours = grad_head.use_count() == 1 && grad_head.storage().use_count() == 1 && grad_head.is_contiguous();
  const at::Tensor sums = is_ours ? grad_head : grad_head.clone(at::MemoryFormat::Contiguous);
  add_rows(grad, ids, sums);
  return sums;
}

// Takes the embeddings of the replaced tokens from their trainable rows.
at::Tensor apply_token_rows(const at::Tensor& rows, const at::Tensor& tokens, const TokenRows& replaced) {
  const auto [is_replaced, slot] = on_host(tokens).unsqueeze(-1).eq(on_host(replaced.ids)).max(-1);
  const at::Tensor trained = embedding(to_device(slot, rows.device()), replaced.values, rows.scalar_type());
  return trained.where(to_device(is_replaced, rows.device()).unsqueeze(-1), rows);
}

}  // namespace

TiedEmbedding tied_embedding(const at::Tensor& tokens, const Weight& weight, at::ScalarType dtype) {
  const std::int64_t vocab = weight.rows();
  check_tokens(tokens, vocab);
  const at::Tensor ids = tokens.reshape({-1}).contiguous();
  const Weight table(weight.tensor.detach(), weight.blocks);
  std::vector<std::int64_t> shape = tokens.sizes().vec();
  shape.push_back(weight.columns());
  at::Tensor rows;
  {
    const WorkScope scope(Work::kEmbedding);
    rows = table.unpacked_rows(ids, dtype).view(shape);
  }
  const at::ScalarType of_table = gradient_dtype(weight.tensor);
  const auto outputs = with_gradient("embedding", {weight.tensor}, {rows, table.tensor}, [=](at::TensorList grad) {
    return std::vector{!grad[0].defined()   ? grad[1]
                       : !grad[1].defined() ? backward(grad[0], ids, vocab, of_table)
                                            : tied_backward(grad[0], grad[1], ids)};
  });
  return {weight.token_rows ? apply_token_rows(outputs[0], tokens, *weight.token_rows) : outputs[0], weight.with(outputs[1])};
}

at::Tensor embedding(const at::Tensor& tokens, const Weight& weight, at::ScalarType dtype) {
  return tied_embedding(tokens, weight, dtype).rows;
}

}  // namespace rhea::ops
