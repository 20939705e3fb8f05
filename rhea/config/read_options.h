// What a run may choose about how files become records and chats.
#pragma once

#include <string>
#include <string_view>

namespace rhea {

struct DatasetConfig;

inline constexpr std::string_view kPictureFolderHelp =
    "the folder in which relative names of pictures start; empty: that of the file which names them";

inline constexpr std::string_view kReadPicturesHelp =
    "false: show the model no pictures, and read their names and placeholders as text";

struct ReadOptions {
  bool checks_media = true;         // skips records that need media which the model does not see
  bool reads_pictures = false;      // replaces the names of pictures by their tags
  std::string picture_folder = {};  // where relative names start; empty: in the folder of the file that has them
};

ReadOptions read_options(const DatasetConfig& dataset);

// Returns a text that differs whenever those options do, apart from the folder. Stored runs hold its hash, so it must not change.
std::string reading_identity(const DatasetConfig& dataset);

}  // namespace rhea
