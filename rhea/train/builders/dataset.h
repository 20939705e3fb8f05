// The options for reading the files of a [dataset] section, which the builders share.
#pragma once

#include "rhea/train/build.h"
#include "rhea/data/resolved_dataset.h"

namespace rhea {

// Returns the tools that all chats have, of their own or from dataset.tools, as a JSON array. Empty if there are none such.
std::string common_tools(const DatasetConfig& config);

// Returns what compares the prompts of a dataset by their text. Null for plain text.
std::shared_ptr<const PromptTexts> prompt_texts_of(const DatasetConfig& config, const Dataset& dataset,
                                                   const Tokenizer& tokenizer);

// Returns the epochs for dataset.epochs=-1 without eval.find_length.
std::int64_t epochs_by_size(const DatasetConfig& dataset, const Corpora& corpora, const DataLoaderOptions& options);

// Returns validation.share, lowered to validation.max_examples.
double held_out_share(const ValidationConfig& validation, const Corpora& corpora, bool has_pairs);

SourceOptions framed_sources(const DatasetConfig& dataset, const std::vector<std::string>& paths, const Tokenizer& tokenizer,
                             const std::shared_ptr<const SampleFormat>& format);

}  // namespace rhea
