#include "rhea/data/sample_formats/mixed_layouts.h"

#include "rhea/data/readers/field_names.h"
#include "rhea/data/sample_formats/chat_record.h"
#include "rhea/data/sample_formats/column_advice.h"
#include "rhea/data/sample_formats/detect_format.h"

namespace rhea {

bool begins_with_chat(std::span<const SourceFile> files, const std::vector<std::string>& column_map) {
  const ChatRecordReader reader(column_map);
  bool is_chat = true;
  visit_records(files, mapped_columns(column_map), [&](const JsonView& record) {
    is_chat = reader.has_schema(record);
    return false;
  });
  return is_chat;
}

void reject_other_columns(std::span<const SourceFile> files, const std::vector<std::string>& column_map) {
  visit_records(files, mapped_columns(column_map), [&](const JsonView& record) -> bool {
    if (column_map.empty()) {
      fail_usage("{}: unlike the other chats, this path has the unknown fields {}{}", record.file(), list_fields(record),
                 column_map_advice(record, ColumnMap(column_map), /*offers_text=*/false));
    }
    fail_usage(
        "{}: the fields {} are neither the usual ones nor those of dataset.column_map, which another path needs. Rename them to "
        "\"prompt\" and \"response\"",
        record.file(), list_fields(record));
  });
}

void reject_chats_among_texts(std::span<const SourceFile> files, const std::vector<std::string>& column_map,
                              std::string_view text_field) {
  constexpr std::int64_t kMostRecords = 1'000'000;
  const ChatRecordReader reader(column_map);
  std::string chat;  // the place of the first one
  std::string text;
  std::int64_t records = 0;
  visit_records(files, mapped_columns(column_map), [&](const JsonView& record) {
    const bool has_text = find_field(record, text_field).has_value();
    if (std::string& first = has_text ? text : chat; first.empty() && has_text != reader.has_schema(record)) {
      first = record.file();
    }
    return (chat.empty() || text.empty()) && ++records < kMostRecords;
  });
  if (!chat.empty() && !text.empty()) {
    fail_usage(
        "{} is a chat, but {} is plain text, and a file or folder has one format. To train on both, keep them in separate "
        "files, name each in dataset.path, and leave the format to be detected",
        chat, text);
  }
}

}  // namespace rhea
