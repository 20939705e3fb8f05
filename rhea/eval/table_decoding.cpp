#include "rhea/eval/table_decoding.h"

#include "rhea/data/table/table_dataset.h"
#include "rhea/data/table/table_format.h"
#include "rhea/train/builders/dataset.h"

#include <algorithm>
#include <cctype>

namespace rhea {
namespace {

// Returns how many bytes of the text spell the beginning of the frame. Tokenizers add and drop spaces around special tokens.
template <class Iterator>
std::size_t length_of_frame(const Iterator& text, const Iterator& text_end, Iterator frame, const Iterator& frame_end) {
  const auto is_visible = [](unsigned char c) { return std::isspace(c) == 0; };
  for (Iterator at = text;; ++at, ++frame) {
    at = std::find_if(at, text_end, is_visible);
    frame = std::find_if(frame, frame_end, is_visible);
    if (at == text_end || frame == frame_end || *at != *frame) {
      return at - text;
    }
  }
}

}  // namespace

void set_table_decoding(TaskConfig& task, const std::optional<TableSpec>& table, const DatasetConfig& dataset,
                        const Tokenizer& tokenizer) {
  if (!table || !is_table(dataset)) {
    return;
  }
  task.response_schema = table_spec_response_schema(*table);
  if (dataset.constrain_copies && !table->copied.empty()) {
    const auto format = build_format(resolve_format(dataset), tokenizer);
    const auto [before, after] = dynamic_cast<const TableFormat&>(*format).text_around_prompt();
    task.copies = std::make_shared<const CopiedColumns>(
        CopiedColumns{.names = table->copied, .text_before_row = before, .text_after_row = after});
  }
}

CopiedColumns copied_columns(const TaskConfig& task) {
  return task.copies != nullptr ? *task.copies : CopiedColumns();
}

std::string_view row_of_prompt(const CopiedColumns& copies, std::string_view prompt) {
  const std::string_view before = copies.text_before_row;
  std::string_view after = copies.text_after_row;
  prompt.remove_prefix(length_of_frame(prompt.begin(), prompt.end(), before.begin(), before.end()));
  std::size_t suffix = 0;
  for (; !after.empty(); after.remove_suffix(1)) {  // its end may belong to the response, as an empty thought does
    suffix = std::max(suffix, length_of_frame(prompt.rbegin(), prompt.rend(), after.rbegin(), after.rend()));
  }
  prompt.remove_suffix(suffix);
  return prompt;
}

}  // namespace rhea
