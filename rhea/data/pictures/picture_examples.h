// Puts the pictures of a tagged record (picture_records.h) into its chat.
#pragma once

#include "rhea/data/sample_formats/chat_record.h"

namespace rhea {

// The pictures of a field such as "images" replace the placeholders in turn. Without any, they begin the first user message.
// Throws Error that names the record.
void place_pictures(const JsonView& record, const ReadOptions& rules, ChatRecord& chat);

// Tells whether a chat needs the pictures that this field of its record names.
bool is_needed_picture_field(const JsonView& record, const JsonView& field);

// Checks a prompt or an input that names a file and has not become a picture. Throws Error if it is the record's only picture.
void check_media_names(const JsonView& record, const ChatSchema& schema);

// As with_input(), but a picture precedes its question, as in a chat.
std::string with_text_or_picture(const std::string& prompt, const std::string& input);

}  // namespace rhea
