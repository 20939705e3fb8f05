// Finds a picture's bytes by its content, for whoever has only its tag or its tokens. It is a cache that reading the data fills,
// in picture_cache_folder():
//
//   index/HASH    the tag, a line break, and then "STAMP\nPATH" of a file, or "\nBYTES" of a picture that lay inside the data
//   files/STAMP   the tag of a file with this path, size and times, which then need not be read again
#pragma once

#include "rhea/core/pictures/picture.h"

#include <filesystem>
#include <optional>

namespace rhea {

// Returns $XDG_CACHE_HOME/rhea/pictures, or ~/.cache/rhea/pictures.
std::filesystem::path picture_cache_folder();

// Returns the bytes of a data URL or of bare base64; nothing for another text.
std::optional<std::string> inline_picture_bytes(std::string_view reference);

// Decodes all of the picture. Throws Error if that fails.
Picture identify_picture(std::string_view bytes);

// Returns the folder in which the names in a file of this folder start.
std::filesystem::path root_of_pictures(const std::filesystem::path& folder);
// A relative name starts from the root of `folder`, whose own name it may repeat.
std::filesystem::path picture_path(std::string name, const std::filesystem::path& folder);
// Throws Error if there is no such file.
std::filesystem::path find_picture_file(const std::string& name, const std::filesystem::path& folder);

// `reference` is a data URL, or such a name. Throws Error that names it.
Picture store_picture(std::string_view reference, const std::filesystem::path& folder);

// Throws Error if the file has changed or gone since it was stored.
std::string stored_picture_bytes(const Picture& picture);

// Replaces the tags of files by their paths.
std::string with_picture_paths(std::string_view text);
// Replaces each tag by "[NAME.jpg]" or "[picture]".
std::string with_picture_names(std::string_view text);

}  // namespace rhea
