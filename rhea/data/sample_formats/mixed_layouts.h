// Datasets whose paths or records differ in their fields. Advice for one record would make the others unreadable there.
#pragma once

#include "rhea/data/files/find_sources.h"

#include <span>
#include <string>
#include <vector>

namespace rhea {

// Tells whether the first record, if there is one, is a chat under this column map.
bool begins_with_chat(std::span<const SourceFile> files, const std::vector<std::string>& column_map);

// Throws UsageError about the first record, which is no chat under this column map, although that of another path is.
void reject_other_columns(std::span<const SourceFile> files, const std::vector<std::string>& column_map);

// Throws UsageError if the first records include both chats and plain texts, which no one format reads.
void reject_chats_among_texts(std::span<const SourceFile> files, const std::vector<std::string>& column_map,
                              std::string_view text_field);

}  // namespace rhea
