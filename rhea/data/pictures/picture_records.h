// Replaces a record's references to pictures by their tags, so that all later steps read text, and know pictures by content.
#pragma once

#include "rhea/config/read_options.h"
#include "rhea/core/json_view.h"
#include "rhea/core/pictures/picture.h"
#include "rhea/data/readers/record_reader.h"

namespace rhea {

// LLaVA's and LLaMA-Factory's placeholder for the next of a record's pictures.
inline constexpr std::string_view kPicturePlaceholder = "<image>";

// Returns the text for a path or a data URL, which is empty if a part has none. Throws Error.
using FindPicture = std::function<std::string(std::string_view reference)>;

// Returns the JSON with a text part in place of each content part of a picture.
// Knows the parts of OpenAI, Anthropic and transformers, and Ollama's "images" of a message.
std::string with_tagged_parts(const JsonView& value, const FindPicture& find);

// Tells whether the name has the suffix of a picture, or of other media that could be taken for one.
bool ends_like_picture(std::string_view name);

// Returns the folder in which the names at `place` start. The view's file must begin with the path of the data.
std::filesystem::path folder_of_pictures(const JsonView& place, const ReadOptions& rules);

// Tells whether the reference, which stands at `place`, is a data URL or a file that exists.
bool is_available_picture(std::string_view reference, const JsonView& place, const ReadOptions& rules);

// Tells whether the field is named for a record's pictures, as "images", "front_photo", or "file_name" in an image folder.
bool is_picture_field(const JsonView& field);

// Returns the paths and data URLs of a field that holds only such: a text, a list, or the {bytes, path} of datasets' Image.
std::vector<std::string> picture_references(const JsonView& field, const ReadOptions& rules);

// Replaces the content parts, and the fields with picture_references(). A field that cannot be read stays, since it may be
// unused: whoever uses it calls require_tagged().
std::string with_tagged_pictures(const JsonView& record, const ReadOptions& rules);
// Throws Error with the reason if the field has stayed.
void require_tagged(const JsonView& field, const ReadOptions& rules);
// Does the same for a cell in a column of pictures, which may hold no other text either.
void require_picture_cell(const JsonView& record, const std::string& column, const ReadOptions& rules);

// In a table, a picture has the place of its column. Returns the inputs of a row as they are if none is a picture.
std::vector<std::string> without_placeholders(std::span<const std::string> inputs);

// Applies with_tagged_pictures() if the rules have pictures.
std::unique_ptr<RecordReader> with_pictures(std::unique_ptr<RecordReader> records, const ReadOptions& rules);

}  // namespace rhea
