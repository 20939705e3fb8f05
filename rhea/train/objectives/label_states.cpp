#include "rhea/train/objectives/label_states.h"

#include "rhea/models/model.h"
#include "rhea/ops/device/host_copy.h"
#include "rhea/train/microbatch.h"

#include <c10/core/GradMode.h>

#include <algorithm>
#include <set>

namespace rhea {
namespace {

// Each token of padding is a document that begins as the row does, so a shared prefix covers it.
Batch stack_rows(std::span<const Batch> rows) {
  Batch stack{.rows = std::ssize(rows),
              .seq_len = std::ranges::max(rows, {}, &Batch::seq_len).seq_len,
              .tokens = {},
              .labels = {},
              .document_starts = {},
              .share_prefixes = rows.front().share_prefixes};
  for (const Batch& row : rows) {
    for (std::int32_t i = 0; i < stack.seq_len; ++i) {
      const bool is_padding = i >= row.seq_len;
      stack.tokens.push_back(row.tokens[is_padding ? 0 : i]);
      stack.labels.push_back(is_padding ? kIgnoredLabel : row.labels[i]);
      stack.document_starts.push_back(is_padding ? i : row.document_starts[i]);
    }
    stack.valid_labels += row.valid_labels;
  }
  return stack;
}

// Returns how many of the first rows make a pass, whose matmuls are efficient and whose memory is small.
std::size_t count_rows_of_pass(std::span<const Batch> rows, bool shares_prefix) {
  constexpr std::int64_t kFurtherComputed = 768;
  constexpr std::int64_t kMostTokens = 16'384;
  const std::vector<std::int64_t>& first = rows.front().tokens;
  std::int64_t computed = 0;
  std::size_t count = 1;
  for (; count < rows.size(); ++count) {
    const Batch& row = rows[count];
    const std::int64_t documents = std::ssize(std::set<std::int32_t>(row.document_starts.begin(), row.document_starts.end()));
    const std::int64_t prefix = shares_prefix ? std::ranges::mismatch(first, row.tokens).in1 - first.begin() : 0;
    computed += std::max<std::int64_t>(0, row.seq_len - (documents * prefix));
    if (computed > kFurtherComputed || static_cast<std::int64_t>(count + 1) * row.seq_len > kMostTokens) {
      break;
    }
  }
  return count;
}

}  // namespace

std::vector<at::Tensor> states_at_labels(Model& model, std::span<const Batch> rows,
                                         const std::function<void(double)>& on_progress) {
  const c10::NoGradGuard no_grad;
  const auto total = static_cast<double>(rows.size());
  std::vector<at::Tensor> states;
  while (!rows.empty()) {
    const bool shares_prefix = model.can_share_prefixes(to_microbatch(rows.front(), model.device()).inputs);
    const std::span pass = rows.first(count_rows_of_pass(rows, shares_prefix && !model.shape().has_auxiliary_loss));
    const Microbatch stack = to_microbatch(stack_rows(pass), model.device());
    const at::Tensor all = model.hidden_states(stack.inputs).flatten(0, 1).index_select(0, positions_of_labels(stack.labels));
    std::int64_t first = 0;
    for (const Batch& row : pass) {
      states.push_back(all.narrow(0, first, row.valid_labels));
      first += row.valid_labels;
    }
    rows = rows.subspan(pass.size());
    on_progress(static_cast<double>(states.size()) / total);
  }
  return states;
}

at::Tensor positions_of_labels(const at::Tensor& labels) {
  return ops::to_device(ops::on_host(labels).flatten().ne(kIgnoredLabel).nonzero().squeeze(1), labels.device());
}

}  // namespace rhea
