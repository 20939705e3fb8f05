// What a record's own structure says against training on it. The words of a prompt or a response never count.
//
// Each function returns why the record is skipped, or an empty text. `unused` are the fields that are not read as its example.
#pragma once

#include "rhea/chat/jinja/value.h"
#include "rhea/core/json_view.h"
#include "rhea/data/sample_formats/column_map.h"

#include <span>

namespace rhea {

inline constexpr const char* kEmptyResponse = "a response is empty";
inline constexpr std::string_view kSaysFailed = "says that the call has failed";

struct ChatOrigin {
  bool has_request = false;        // the prompt was taken out of an envelope
  bool has_reply = false;          // likewise the response
  bool has_named_columns = false;  // the user has chosen the response
};

// Tells whether the field may mark a failed call or be data: a status such as "cancelled", or plain text in "error".
bool is_unclear_mark(const JsonView& record, const std::string& name);
// Throws UsageError with a setting for each reading.
[[noreturn]] void fail_unclear_mark(std::string_view place, const std::string& name, const ColumnMap& columns,
                                    std::string_view says = kSaysFailed);

// A finish reason says that the response was cut off or refused.
std::string ending_defect(const JsonView& record, std::span<const std::string> unused);

// Also a status that says that the call has failed.
std::string failure_defect(const JsonView& record, std::span<const std::string> unused);

// Also a label that marks the response as bad. Throws UsageError for such a mark in a plain row, if the column map does not
// say whether it is one.
std::string marked_defect(const JsonView& record, std::span<const std::string> unused, const ColumnMap& columns,
                          const ChatOrigin& origin);

// What the messages and a reply beside them say. Throws UsageError if the record has two responses.
std::string chat_defect(const JsonView& record, std::span<const std::string> unused, std::span<const jinja::Value> messages,
                        const ChatOrigin& origin);

// A response that is not masked has neither calls nor text after its reasoning.
bool is_empty_response(const jinja::Value& message);

// A prompt holds a medium, or has a place for one that the record names.
std::string media_defect(const JsonView& record, std::span<const std::string> unused, std::span<const jinja::Value> messages);

}  // namespace rhea
