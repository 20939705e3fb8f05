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

void set_table_decoding(TaskConfig& task, const DatasetConfig& dataset, const Tokenizer& tokenizer) {
  task.response_schema = response_schema_of(dataset.table_schema);
  task.copied_columns = constrained_copies(dataset);
  if (!task.copied_columns.empty()) {
    const auto format = build_format(resolve_format(dataset), tokenizer);
    std::tie(task.text_before_row, task.text_after_row) = dynamic_cast<const TableFormat&>(*format).text_around_prompt();
  }
}

std::string_view row_of_prompt(const TaskConfig& task, std::string_view prompt) {
  const std::string_view before = task.text_before_row;
  std::string_view after = task.text_after_row;
  prompt.remove_prefix(length_of_frame(prompt.begin(), prompt.end(), before.begin(), before.end()));
  std::size_t suffix = 0;
  for (; !after.empty(); after.remove_suffix(1)) {  // its end may belong to the response, as an empty thought does
    suffix = std::max(suffix, length_of_frame(prompt.rbegin(), prompt.rend(), after.rbegin(), after.rend()));
  }
  prompt.remove_suffix(suffix);
  return prompt;
}

}  // namespace rhea
