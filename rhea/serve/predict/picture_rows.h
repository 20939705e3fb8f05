// Picture files as the rows of `rhea predict`.
#pragma once

#include "rhea/data/files/find_sources.h"
#include "rhea/data/readers/record_reader.h"

namespace rhea {

struct TrainedTask;

// Returns the files of these paths, folders and patterns, or none unless all are pictures.
std::vector<SourceFile> find_picture_files(const std::vector<std::string>& paths);

// Throws UsageError for a folder of pictures that has other files too, which would be its rows.
void reject_skipped_pictures(const std::vector<std::string>& paths);

// Returns the column that holds the file's path. Throws UsageError if a picture alone is no prompt for the model.
std::string column_of_picture_files(const TrainedTask& task);

}  // namespace rhea
