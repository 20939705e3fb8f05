// What a run logs about its data at startup.
#pragma once

#include "rhea/data/files/find_sources.h"
#include "rhea/train/build.h"

namespace rhea {

// Logs how many documents are held out, unless the dataset is large.
void log_held_out(const Corpora& corpora, const DataLoaderOptions& options);

// Logs an example with its loss mask, and the fraction of truncated targets.
void log_training_data(const DatasetConfig& config, const Dataset& dataset, const Tokenizer& tokenizer,
                       const DataLoaderOptions& options);

// Throws UsageError for validation files that the dataset's streams read too. Their examples cannot be compared before they are
// fetched.
void reject_streamed_files(const Dataset& dataset, const std::vector<SourceFile>& validation);

}  // namespace rhea
