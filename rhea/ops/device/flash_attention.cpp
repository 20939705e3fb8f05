#include "rhea/ops/device/flash_attention.h"

#include "rhea/ops/device/capabilities.h"
#include "rhea/ops/device/host_copy.h"
#include "rhea/ops/gradient.h"

#include <ATen/ops/_flash_attention_backward.h>
#include <ATen/ops/_flash_attention_forward.h>
#include <ATen/ops/arange.h>
#include <ATen/ops/tensor.h>

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

namespace rhea::ops {
namespace {

// The documents of all rows, end to end.
struct PackedDocuments {
  at::Tensor cu_seqlens;        // [documents + 1] int32 on the GPU; undefined if documents overlap
  std::int64_t max_seqlen = 0;  // of the longest one
};

PackedDocuments one_document_per_row(const at::Tensor& query) {
  const std::int64_t seq = query.size(1);
  return {.cu_seqlens = at::arange(0, (query.size(0) + 1) * seq, seq, query.options().dtype(at::kInt)), .max_seqlen = seq};
}

PackedDocuments find_documents(const at::Tensor& document_starts) {
  const at::Tensor host = on_host(document_starts).contiguous();
  const std::int32_t* starts = host.const_data_ptr<std::int32_t>();
  const std::int64_t seq = host.size(1);
  std::vector<std::int32_t> offsets;
  std::int64_t longest = 0;
  for (std::int64_t i = 0; i < host.numel(); ++i) {
    const std::int64_t length = (i % seq) - starts[i] + 1;
    if (length == 1) {
      offsets.push_back(static_cast<std::int32_t>(i));
    } else if (starts[i] != starts[i - 1]) {
      return {};
    }
    longest = std::max(longest, length);
  }
  offsets.push_back(static_cast<std::int32_t>(host.numel()));
  return {.cu_seqlens = to_device(at::tensor(offsets, at::kInt), document_starts.device()), .max_seqlen = longest};
}

PackedDocuments cached_documents(const at::Tensor& document_starts) {
  std::any* slot = derived_slot(document_starts);
  if (slot == nullptr) {
    return find_documents(document_starts);
  }
  if (slot->type() != typeid(PackedDocuments)) {
    *slot = find_documents(document_starts);
  }
  return std::any_cast<PackedDocuments>(*slot);
}

// The kernel's grid has one row per document. With max_seqlen = 1 it takes a path for decoding, which has no backward pass.
bool fits_flash_kernel(const PackedDocuments& documents) {
  constexpr std::int64_t kMaxGridRows = 65535;
  return documents.max_seqlen > 1 && documents.cu_seqlens.numel() - 1 <= kMaxGridRows;
}

// One forward pass, and what its backward pass needs. The arguments are those of torch.nn.attention.varlen.
class FlashPass {
 public:
  FlashPass(const at::Tensor& query, const at::Tensor& key, const at::Tensor& value, PackedDocuments documents,
            std::int64_t window)
      : query_(as_tokens(query)),
        key_(as_tokens(key)),
        value_(as_tokens(value)),
        documents_(std::move(documents)),
        rows_(query.size(0)),
        window_left_(window > 0 ? window - 1 : -1) {
    const auto& [offsets, longest] = documents_;
    std::tie(output_, log_sum_exp_, rng_state_, unused_, std::ignore) = at::_flash_attention_forward(
        query_, key_, value_, offsets, offsets, longest, longest, /*dropout_p=*/0.0, /*is_causal=*/window_left_ < 0,
        /*return_debug_mask=*/false, /*scale=*/std::optional<double>(), window_left_, /*window_size_right=*/0);
  }

  at::Tensor output() const { return as_rows(output_); }

  std::vector<at::Tensor> backward(const at::Tensor& grad) const {
    const auto& [offsets, longest] = documents_;
    const auto [query, key, value] = at::_flash_attention_backward(
        as_tokens(grad), query_, key_, value_, output_, log_sum_exp_, offsets, offsets, longest, longest, /*dropout_p=*/0.0,
        /*is_causal=*/window_left_ < 0, rng_state_, unused_, /*scale=*/std::nullopt, window_left_, /*window_size_right=*/0);
    return {as_rows(query), as_rows(key), as_rows(value)};
  }

 private:
  static at::Tensor as_tokens(const at::Tensor& x) { return x.detach().contiguous().flatten(0, 1); }
  at::Tensor as_rows(const at::Tensor& x) const { return x.unflatten(0, {rows_, -1}); }

  at::Tensor query_, key_, value_;  // [tokens, heads, head_dim]
  PackedDocuments documents_;
  std::int64_t rows_;
  std::int64_t window_left_;  // earlier tokens that a query sees; -1: all
  at::Tensor output_, log_sum_exp_, rng_state_, unused_;
};

}  // namespace

at::Tensor flash_attention(const at::Tensor& query, const at::Tensor& key, const at::Tensor& value,
                           const at::Tensor& document_starts, std::int64_t window) {
  if (query.numel() == 0 || !has_flash_attention(query.device(), query.scalar_type(), query.size(3))) {
    return {};
  }
  const PackedDocuments documents = document_starts.defined() ? cached_documents(document_starts) : one_document_per_row(query);
  if (!fits_flash_kernel(documents)) {
    return {};
  }
  const FlashPass pass(query, key, value, documents, window < documents.max_seqlen ? window : 0);
  return with_gradient("flash_attention", {query, key, value}, {pass.output()},
                       [pass](at::TensorList grad) { return pass.backward(grad[0]); })[0];
}

void try_flash_attention(const at::Tensor& x) {
  FlashPass(x, x, x, one_document_per_row(x), /*window=*/0).backward(x);
}

}  // namespace rhea::ops
