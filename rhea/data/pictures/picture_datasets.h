// What is asked of all pictures of a dataset.
#pragma once

#include "rhea/config/dataset_config.h"
#include "rhea/config/read_options.h"
#include "rhea/core/pictures/picture.h"
#include "rhea/data/files/find_sources.h"
#include "rhea/data/token_files/token_corpus.h"

namespace rhea {

// Decides for training, evaluation and prediction whether the data is about pictures: a table's inputs, or other records, have
// one, or most of them name one that is missing. dataset.format=text never is.
bool refers_to_pictures(const DatasetConfig& dataset);

// Throws Error that counts the pictures which cannot be read. Returns the inputs of a table that hold pictures.
std::vector<std::string> require_readable_pictures(const DatasetConfig& dataset);

// Also rejects an output that is a picture.
void check_pictures(const DatasetConfig& dataset);

// Returns a hash of the records with their pictures, which are in the store afterwards. `columns` tell a table's header.
std::uint64_t hash_with_pictures(std::span<const SourceFile> files, const std::vector<std::string>& columns,
                                 const ReadOptions& rules);

std::vector<PictureInTokens> pictures_of_document(const TokenCorpus& corpus, std::int64_t document);

}  // namespace rhea
