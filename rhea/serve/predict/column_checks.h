// Catches prompts that `rhea predict` would make from the wrong columns. `header` is a record with the columns of all rows.
#pragma once

#include "rhea/data/sample_formats/chat_record.h"

namespace rhea {

// Throws UsageError that ends with `advice` if the rows lack one of the columns.
void require_prompt_columns(const JsonView& header, std::span<const std::string> columns, std::string_view advice);

// Throws UsageError with the column map for messages that lie inside this field, or inside any if it is empty.
void reject_nested_messages(const JsonView& record, std::string_view field);

// For a prompt that was found by its column's name: returns advice if an ignored column holds text. Throws UsageError instead
// if the prompt looks like a user's id.
std::string doubt_about_prompt(const JsonView& record, const ChatSchema& schema);

std::vector<std::string> columns_of_prompt(const ChatSchema& schema);

// Logs the columns that the model sees, and those that it does not.
void log_prompt_columns(const JsonView& header, std::span<const std::string> used);

// Throws UsageError if the first line of a text file is a header with one of `inputs`, as in Excel's "Unicode Text".
void reject_header_as_prompt(const JsonView& first, std::span<const std::string> inputs);

}  // namespace rhea
