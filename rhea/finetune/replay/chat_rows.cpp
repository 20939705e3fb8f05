#include "rhea/finetune/replay/chat_rows.h"

namespace rhea {

bool append_chat(std::vector<Batch>& rows, std::span<const std::int32_t> tokens, std::int64_t first_label, std::int64_t seq_len,
                 bool begins_row) {
  const std::int64_t length = std::ssize(tokens) - 1;
  if (length > seq_len || first_label == 0 || first_label > length) {
    return false;
  }
  if (begins_row || rows.empty() || rows.back().seq_len + length > seq_len) {
    rows.push_back({.rows = 1, .tokens = {}, .labels = {}, .document_starts = {}, .share_prefixes = true});
  }
  Batch& row = rows.back();
  const auto start = static_cast<std::int32_t>(row.seq_len);
  for (std::int64_t next = 1; next < std::ssize(tokens); ++next) {
    row.tokens.push_back(tokens[next - 1]);
    row.labels.push_back(next < first_label ? kIgnoredLabel : tokens[next]);
    row.document_starts.push_back(start);
  }
  row.seq_len = std::ssize(row.tokens);
  row.valid_labels += std::ssize(tokens) - first_label;
  return true;
}

}  // namespace rhea
