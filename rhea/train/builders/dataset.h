// The options for reading the files of a [dataset] section, which the builders share.
#pragma once

#include "rhea/data/resolved_dataset.h"
#include "rhea/data/sample_formats/sample_format.h"
#include "rhea/train/build_dataset.h"

namespace rhea {

// Returns the tools that all chats have, of their own or from dataset.tools, as a JSON array. Empty if there are none such.
std::string common_tools(const DatasetConfig& config);

// Returns the epochs for dataset.epochs=-1: the saved ones, unless the sizes have changed.
EpochChoice choose_epochs(const DatasetConfig& dataset, const Corpora& corpora, const DataLoaderOptions& options);

// Returns the options for one side of a run's split, or unchanged if the run holds nothing out. Set options.pairs first.
DataLoaderOptions with_split(DataLoaderOptions options, Split split, const DatasetConfig& dataset,
                             const ValidationConfig& validation, const Corpora& corpora, const Tokenizer& tokenizer);

// dataset.format must be resolved for both. The second returns null for plain text.
FormatOptions format_options(const DatasetConfig& dataset, const Tokenizer& tokenizer);
std::shared_ptr<const SampleFormat> build_format(const DatasetConfig& dataset, const Tokenizer& tokenizer);

SourceOptions framed_sources(const DatasetConfig& dataset, const std::vector<std::string>& paths, const Tokenizer& tokenizer,
                             const std::shared_ptr<const SampleFormat>& format);

}  // namespace rhea
