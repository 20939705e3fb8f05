// The ways in which a record refers to a picture, a sound or a video. A sentence that mentions a file is none of them.
#pragma once

#include "rhea/core/json_view.h"

namespace rhea {

// Tells whether a field is called "images", "audio_path" or the like.
bool names_media(std::string_view name);

// Tells whether all of the text is a medium in base64.
bool is_encoded_media(std::string_view text);
// Tells whether all of the text is that, or the path or address of a medium.
bool is_media_reference(std::string_view text);
// Tells whether the value is such a text, or a list or an object with one.
bool holds_media(const JsonView& value);

// A placeholder is a tag such as <image> or <|audio_1|>. Inside a sentence, it may also be the subject of a question about HTML.
enum class Placeholder : std::uint8_t { kNone, kInSentence, kApart };
Placeholder find_placeholder(std::string_view text);

}  // namespace rhea
